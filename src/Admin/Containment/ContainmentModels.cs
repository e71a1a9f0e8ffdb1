using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Sieve;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Containment;

/// <summary>The state of an account, and what a thief may have left behind.</summary>
internal sealed record ContainmentView(
    bool Contained,
    [property: Description("The main password must be changed in the tenant's directory")] bool FromDirectory,
    [property: Description("Where the user's mail is forwarded")] IReadOnlyList<string> Forwarding,
    IReadOnlyList<SieveScriptView> Filters,
    [property: Description("Whether an out-of-office reply is set")] bool HasReply,
    bool HasSecondFactor,
    [property: Description("The first 100 outbound copies that the user has sent or forwarded")]
    IReadOnlyList<QueuedCopyView> Queued,
    bool HasMoreQueued,
    [property: Description("How many shares give other users access to the mailbox")] int Shares);

internal sealed record QueuedCopyView(string Sender, string Recipient, DateTimeOffset Queued, bool Forwarded);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ContainmentView))]
[JsonSerializable(typeof(QueueChangeView))]
internal sealed partial class ContainmentJson : JsonSerializerContext;
