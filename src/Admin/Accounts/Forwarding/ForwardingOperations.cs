using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Forwarding;

/// <summary>
/// Manages the forwarding of a user's mail. Forwarding is an alias with the user's own address, which takes precedence
/// over the mailbox. A target equal to that address means the mailbox (see <see cref="AccountDirectory"/>).
/// </summary>
internal sealed class ForwardingOperations(
    CallerDirectory lookup, IDirectoryStore directory, ISqlEngine engine, AliasTargets aliasTargets)
{
    /// <summary>Returns the alias that forwards the user's mail, or null if the mail is not forwarded.</summary>
    public static async ValueTask<AliasRecord?> FindAliasAsync(
        AccountRecord account, IDirectoryStore directory, CancellationToken cancellationToken)
    {
        var alias = await directory.FindAliasAsync(account.LocalPart, account.DomainName, cancellationToken);
        return alias is not null && alias.Domain == account.Domain ? alias : null;
    }

    public Task<Outcome<ForwardingView>> FindAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken)
        .RunAsync<ForwardingView>(async account =>
        {
            var alias = await FindAliasAsync(account, directory, cancellationToken);
            return alias is null ? new ForwardingView([], true) : View(account, alias.Targets);
        });

    public Task<Outcome<ForwardingView>> SetAsync(
        Caller caller, string address, NewForwarding wanted, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancellationToken)
        .RunAsync<ForwardingView>(async account =>
        {
            if (Check(account, wanted) is { } invalid)
            {
                return invalid;
            }

            var targets = TargetsOf(account, wanted);
            if (await StoreAsync(caller, account, targets, wanted.Replaces, cancellationToken) is { } conflict)
            {
                return conflict;
            }

            if (!account.MayForwardOutside)
            {
                caller.Warn(
                    "Forwarding to outside addresses is turned off for this user. Such mail stays in the mailbox.");
            }

            var view = View(account, targets);
            var warnings = await aliasTargets.WarningsAsync(caller, view.Targets, cancellationToken);
            return view with { Warnings = warnings };
        });

    public Task<Refusal?> RemoveAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancellationToken).RunAsync(async account =>
        {
            if (await FindAliasAsync(account, directory, cancellationToken) is { } alias)
            {
                using var audit = caller.Audit("forwarding.remove", account).Set("targets", alias.Targets, null);
                _ = await directory.RemoveAliasAsync(account.LocalPart, account.DomainName, cancellationToken);
            }

            return null;
        });

    private static Refusal? Check(AccountRecord account, NewForwarding wanted)
    {
        if (wanted.Targets.Count > AliasTargets.CountMax || wanted.Targets.All(target => IsOwn(account, target)))
        {
            return Refusal.Invalid(
                "The list of targets", $"Name 1 to {AliasTargets.CountMax} addresses, not only the user's own.");
        }

        return AliasTargets.Check(wanted.Targets, mayBeCatchAll: false);
    }

    private static ImmutableArray<string> TargetsOf(AccountRecord account, NewForwarding wanted)
    {
        var keepsCopy = wanted.KeepsCopy || wanted.Targets.Any(target => IsOwn(account, target));
        var others = wanted.Targets.Where(target => !IsOwn(account, target)).Distinct(StringComparer.OrdinalIgnoreCase);
        return keepsCopy ? [account.Address, .. others] : [.. others];
    }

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
        Caller caller, AccountRecord account, ImmutableArray<string> targets, bool replaces,
        CancellationToken cancellationToken)
    {
        var alias = await FindAliasAsync(account, directory, cancellationToken);
        if (alias is not null)
        {
            if (alias.Targets.ToHashSet(StringComparer.OrdinalIgnoreCase).SetEquals(targets))
            {
                return null;
            }

            if (!replaces)
            {
                return Refusal.Taken(
                    "The address already has an alias",
                    $"{account.Address} is forwarded to {string.Join(", ", alias.Targets)}. To change that, pass "
                    + "\"replaces\": true (--replace on the command line).");
            }
        }

        using var audit = caller.Audit("forwarding.set", account).Set("targets", alias?.Targets, targets);
        var change = await engine.ChangeAsync(
            DirectoryScope.Of(account), ChangeNotice.Of(account),
            session => ReplaceAliasAsync(session, account, targets), cancellationToken);
        return Refusal.From(change, "user", account.Address);
    }

    private static async ValueTask<DirectoryChange> ReplaceAliasAsync(
        ISqlSession session, AccountRecord account, ImmutableArray<string> targets)
    {
        if (await session.FindAccountAsync(account.Id) is not { } current)
        {
            return DirectoryChange.NotFound;
        }

        await session.DeleteAliasAsync(current.Domain, Folded.LocalPart(current.LocalPart));
        await session.InsertAliasesAsync(current.Domain, [(current.LocalPart, targets)]);
        return DirectoryChange.Done;
    }
}
