using MailCluster.Actors.Accounts;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Admin;

/// <summary>Says of an alias's target why mail to it would not arrive.</summary>
internal static class AliasTargets
{
    /// <summary>Null: it leads to a mailbox, or nobody can tell now.</summary>
    public static async ValueTask<string?> FaultOfAsync(
        string target, AccountDirectory directory, OutboundOptions outbound, CancellationToken cancellationToken)
    {
        var at = target.LastIndexOf('@');
        var localPart = target[..at];

        // For any name: that of the postmaster is in every domain.
        var verdict = await directory.ResolveAsync(
            localPart == AliasRecord.CatchAll ? AddressName.Postmaster : localPart, target[(at + 1)..],
            cancellationToken);
        return verdict switch
        {
            RecipientVerdict.Unknown => $"{target} has no mailbox",
            RecipientVerdict.NotLocal when !outbound.IsOn =>
                $"{target} is at another server, and this one sends nothing there",
            RecipientVerdict.Disabled => $"{target} is suspended",
            _ => null,
        };
    }
}
