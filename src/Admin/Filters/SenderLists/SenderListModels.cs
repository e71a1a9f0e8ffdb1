using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Filters.SenderLists;

/// <summary>Names a sender list.</summary>
/// <param name="Name">The tenant's name, or the user's address.</param>
internal readonly record struct SenderListName(bool IsTenant, string Name);

internal sealed record SenderView(
    [property: Description("An address, a domain, or *.domain for its subdomains")] string Sender,
    [property: Description("allow or block")] string Action, DateTimeOffset Added);

internal sealed record SendersRequest(
    [property: Description("allow or block. It replaces the action of an existing entry")] string Action,
    [property: Description("Addresses, domains, or *.domain for subdomains")] IReadOnlyList<string> Senders);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<SenderView>))]
[JsonSerializable(typeof(SendersRequest))]
internal sealed partial class SenderListJson : JsonSerializerContext;
