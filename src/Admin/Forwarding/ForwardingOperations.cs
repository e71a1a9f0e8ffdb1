using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Admin;

/// <summary>
/// Manages the forwarding of a user's mail. Forwarding is an alias with the user's own address, which takes precedence
/// over the mailbox. A target equal to that address means the mailbox (see <see cref="AccountDirectory"/>).
/// </summary>
internal sealed class ForwardingOperations(
    CallerDirectory lookup, IDirectoryStore directory, IPasswordStore users, AliasTargets aliasTargets)
{
    /// <summary>Returns the alias that forwards the user's mail, or null if the mail is not forwarded.</summary>
    public static async ValueTask<AliasRecord?> FindAliasAsync(
        AccountRecord account, IDirectoryStore directory, CancellationToken cancellationToken) =>
        await directory.FindAliasAsync(account.LocalPart, account.DomainName, cancellationToken) is { } alias
        && alias.Domain == account.Domain ? alias : null;

    public async Task<Outcome<ForwardingView>> FindAsync(
        Caller caller, string address, CancellationToken cancellationToken)
    {
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("user", address);
        }

        var alias = await FindAliasAsync(account, directory, cancellationToken);
        return alias is null ? new ForwardingView([], true) : View(account, alias.Targets);
    }

    public async Task<Outcome<ForwardingView>> SetAsync(
        Caller caller, string address, NewForwarding wanted, CancellationToken cancellationToken)
    {
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("user", address);
        }

        if (Check(account, wanted) is { } invalid)
        {
            return invalid;
        }

        var keepsCopy = wanted.KeepsCopy || wanted.Targets.Any(target => IsOwn(account, target));
        ImmutableArray<string> targets =
        [
            .. keepsCopy ? (string[])[account.Address] : [],
            .. wanted.Targets.Where(target => !IsOwn(account, target)).Distinct(StringComparer.OrdinalIgnoreCase),
        ];
        if (await StoreAsync(account, targets, wanted.Replaces, cancellationToken) is { } conflict)
        {
            return conflict;
        }

        var view = View(account, targets);
        return view with { Warnings = await aliasTargets.WarningsAsync(caller, view.Targets, cancellationToken) };
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string address, CancellationToken cancellationToken)
    {
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("user", address);
        }

        if (await FindAliasAsync(account, directory, cancellationToken) is not null)
        {
            _ = await directory.RemoveAliasAsync(account.LocalPart, account.DomainName, cancellationToken);
        }

        return null;
    }

    private static Refusal? Check(AccountRecord account, NewForwarding wanted) =>
        wanted.Targets.Count > AliasTargets.CountMax || wanted.Targets.All(target => IsOwn(account, target))
            ? Refusal.Invalid(
                "The list of targets", $"Name 1 to {AliasTargets.CountMax} addresses, not only the user's own.")
            : AliasTargets.Check(wanted.Targets, mayBeCatchAll: false);

    private static ForwardingView View(AccountRecord account, ImmutableArray<string> targets) => new(
        [.. targets.Where(target => !IsOwn(account, target))], targets.Any(target => IsOwn(account, target)));

    /// <summary>True if the address is the user's own. Its domain may be written with A-labels or U-labels.</summary>
    private static bool IsOwn(AccountRecord account, string address)
    {
        var at = address.LastIndexOf('@');
        return at > 0 && address[..at].Equals(account.LocalPart, StringComparison.OrdinalIgnoreCase)
            && DomainName.ToAscii(address[(at + 1)..]) == DomainName.ToAscii(account.DomainName);
    }

    private async Task<Refusal?> StoreAsync(
        AccountRecord account, ImmutableArray<string> targets, bool replaces, CancellationToken cancellationToken)
    {
        if (await FindAliasAsync(account, directory, cancellationToken) is { } alias)
        {
            if (alias.Targets.ToHashSet(StringComparer.OrdinalIgnoreCase).SetEquals(targets))
            {
                return null;
            }

            if (!replaces)
            {
                return Refusal.Conflict(
                    "The address already has an alias",
                    $"{account.Address} is forwarded to {string.Join(", ", alias.Targets)}. To change that, pass "
                    + "\"replaces\": true (--replace on the command line).");
            }

            // Until the new alias is stored, mail goes to the user's own mailbox.
            _ = await directory.RemoveAliasAsync(account.LocalPart, account.DomainName, cancellationToken);
        }

        // An import is the only write that lets an alias have the name of a user.
        var added = new ImportedAlias(0, account.LocalPart, account.DomainName, targets);
        var result = await users.ImportAsync(new DirectoryImport(null, [], [added]), cancellationToken);
        return result.Faults.IsEmpty ? null : Refusal.Conflict("Cannot set up forwarding", result.Faults[0].Reason);
    }
}
