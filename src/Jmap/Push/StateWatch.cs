using System.Collections.Concurrent;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;

namespace MailCluster.Jmap.Push;

/// <summary>The state of one type in one account.</summary>
internal sealed record TypeState(string Account, string Type, string State)
{
    /// <summary>Returns a StateChange object (RFC 8620 §7.1).</summary>
    public static JsonObject ToChange(IEnumerable<TypeState> states)
    {
        var changed = new JsonObject();
        foreach (var (account, type, state) in states)
        {
            (changed[account] ??= new JsonObject())[type] = state;
        }

        return new() { ["@type"] = "StateChange", ["changed"] = changed };
    }

    public static string Format(IEnumerable<TypeState> states) => string.Join(
        '\n', states.Select(static one => $"{one.Account} {one.Type} {one.State}").Order(StringComparer.Ordinal));

    public static IEnumerable<TypeState> Parse(string text) =>
        from line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
        let parts = line.Split(' ', 3)
        select new TypeState(parts[0], parts[1], parts[2]);
}

/// <summary>Follows the states of a user's accounts. It reads only those again that may have changed.</summary>
/// <param name="wake">Asks the owner to check the login and to call <see cref="ReadAsync"/>. It must not block.</param>
internal sealed class StateWatch(StateWatches watches, SaslIdentity user, Func<string, bool> wants, Action wake)
    : IDisposable
{
    /// <summary>A user's further shared accounts are not pushed.</summary>
    private const int AccountsMax = 100;

    private readonly Dictionary<MailboxId, (MailboxWatch Watch, TypeState[] States)> _accounts = [];
    private readonly ConcurrentDictionary<MailboxId, bool> _current = [];
    private JmapAccount[] _listed = [];
    private int _areRightsCurrent;

    public SaslIdentity User => user;

    /// <summary>Reports that the user's login or rights may have changed.</summary>
    public void Doubt()
    {
        Volatile.Write(ref _areRightsCurrent, 0);
        wake();
    }

    /// <summary>Calls must not overlap. After an exception, the watch must be disposed.</summary>
    public async ValueTask<TypeState[]> ReadAsync(CancellationToken cancellationToken)
    {
        var request = watches.NewRequest(user, cancellationToken);
        var isInDoubt = Interlocked.Exchange(ref _areRightsCurrent, 1) == 0;
        if (isInDoubt)
        {
            _listed = [.. (await watches.ListAccountsAsync(request)).Take(AccountsMax)];
            _accounts.Keys.Except(_listed.Select(static one => one.Mailbox)).ToList().ForEach(Remove);
        }

        foreach (var account in _listed)
        {
            var mailbox = account.Mailbox;
            if (!_accounts.TryGetValue(mailbox, out var known))
            {
                known = _accounts[mailbox] = (new(watches.Folders, mailbox, () => OnChanged(mailbox)), []);
            }

            if (_current.TryAdd(mailbox, true) || (isInDoubt && !account.IsPersonal))
            {
                _accounts[mailbox] = (known.Watch, await watches.ReadAsync(request, account, wants));
            }
        }

        return [.. _accounts.Values.SelectMany(static account => account.States)];
    }

    public void Dispose()
    {
        watches.Remove(this);
        _accounts.Keys.ToList().ForEach(Remove);
    }

    private void OnChanged(MailboxId mailbox)
    {
        _current.TryRemove(mailbox, out _);
        wake();
    }

    private void Remove(MailboxId mailbox)
    {
        _accounts.Remove(mailbox, out var account);
        account.Watch.Dispose();
        _current.TryRemove(mailbox, out _);
    }
}
