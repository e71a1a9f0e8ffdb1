using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Commands;

/// <summary>What --json prints of a list: all pages together.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(List<DomainView>))]
[JsonSerializable(typeof(List<UserView>))]
[JsonSerializable(typeof(List<AliasView>))]
[JsonSerializable(typeof(List<QueuedView>))]
[JsonSerializable(typeof(List<TraceView>))]
[JsonSerializable(typeof(List<TenantView>))]
[JsonSerializable(typeof(List<UsageView>))]
[JsonSerializable(typeof(List<RemovedMessageView>))]
[JsonSerializable(typeof(List<RemovedUserView>))]
[JsonSerializable(typeof(List<AppPasswordView>))]
internal sealed partial class ListJson : JsonSerializerContext;
