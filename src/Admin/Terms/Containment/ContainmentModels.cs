using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Containment;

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
    [property: Description("How many shares give other users access to the mailbox")] int Shares)
{
    [Description("What the user has set up in other mailboxes, up to 1,000 of each kind. Containment stops it")]
    public IReadOnlyList<SetUpView>? Elsewhere { get; init; }

    [Description("Other filters that send mail away from the user's shared mailboxes. They keep running")]
    public IReadOnlyList<SetUpView>? TeamFilters { get; init; }
}

internal sealed record SetUpView(
    string Mailbox,
    [property: Description("filter, share or reply")] string Kind,
    [property: Description("The name of the script or the folder")] string Name,
    [property: Description("Where a filter sends mail, or who has got the share")] IReadOnlyList<string> Targets)
{
    public static SetUpView Of(SetUpItem item) => new(item.Mailbox, item.Kind, item.Name, item.Targets);

    public override string ToString() => $"{Kind}{(Name.Length > 0 ? $" \"{Name}\"" : "")} of {Mailbox}"
        + (Targets.Count > 0 ? $" (to {NameList.Write(Targets)})" : "");
}

internal sealed record QueuedCopyView(string Sender, string Recipient, DateTimeOffset Queued, bool Forwarded);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ContainmentView))]
[JsonSerializable(typeof(QueueChangeView))]
internal sealed partial class ContainmentJson : JsonSerializerContext;
