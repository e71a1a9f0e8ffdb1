using MailCluster.Actors.Accounts;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Smtp;

namespace MailCluster.Admin.Accounts.Aliases;

/// <summary>Checks the targets of an alias, of forwarding or of an imported alias.</summary>
internal sealed class AliasTargets(AccountDirectory accounts, OutboundOptions outbound)
{
    /// <summary>Each target gets its own copy of a message. Longer lists need a mailing list server.</summary>
    public const int CountMax = 1000;

    /// <summary>Returns null if every target is a valid address.</summary>
    public static Refusal? Check(IEnumerable<string> targets, bool mayBeCatchAll)
    {
        foreach (var target in targets)
        {
            if (!MailAddressText.TrySplitNew(target, mayBeCatchAll, out _, out _, out var fault))
            {
                return Refusal.Invalid($"The target {target}", fault);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns null if mail can reach every target. An unreachable target is only a warning, because its user may be
    /// added later.
    /// </summary>
    public async Task<IReadOnlyList<string>?> WarningsAsync(
        Caller caller, IEnumerable<string> targets, CancellationToken cancellationToken)
    {
        var warnings = new List<string>();
        foreach (var target in targets)
        {
            if (await WarningAsync(caller, target, cancellationToken) is { } warning)
            {
                warnings.Add(warning);
            }
        }

        return warnings.Count > 0 ? warnings : null;
    }

    /// <summary>Says why mail cannot reach a target. Returns null if it can, or if the caller may not know.</summary>
    public async ValueTask<string?> WarningAsync(Caller caller, string target, CancellationToken cancellationToken)
    {
        var at = target.LastIndexOf('@');
        var (localPart, domain) = (target[..at], target[(at + 1)..]);
        if (!caller.IsHost && await accounts.FindTenantAsync(domain, cancellationToken) != caller.Tenant)
        {
            return null;
        }

        // A catch-all target is checked with the postmaster, who exists in every domain.
        var verdict = await accounts.ResolveAsync(
            localPart == AliasRecord.CatchAll ? AddressName.Postmaster : localPart, domain, cancellationToken);
        return verdict switch
        {
            RecipientVerdict.Unknown when await accounts.IsMissingAsync(localPart, domain, cancellationToken) =>
                $"{target} has no mailbox",
            RecipientVerdict.NotLocal when !outbound.IsOn =>
                $"{target} is at another server, and outbound delivery is off (Outbound.Enabled)",
            RecipientVerdict.Disabled when caller.May(Permission.ReadTenant) => $"{target} is suspended",
            _ => null,
        };
    }
}
