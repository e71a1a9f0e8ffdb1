using System.Net;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;

namespace MailCluster.Actors.Diagnosis;

/// <summary>
/// Records successful logins, so that users can see where their mailbox is used from. The logins of a minute are
/// written together. A repeated login with the same protocol from the same address is recorded once an hour.
/// </summary>
internal sealed class LoginRecorder : IAsyncDisposable
{
    /// <summary>Further logins are not recorded until the next write has succeeded.</summary>
    private const int WaitingMax = 50_000;
    private const int RememberedMax = 200_000;
    private const int RowsPerWrite = 500;

    private readonly Lock _gate = new();
    private readonly IActivityStore _store;
    private readonly TimeSpan _keepFor;
    private readonly TimeProvider _time;
    private readonly DelayedWrite _write;
    private readonly BoundedCache<(AccountId, string, IPAddress, string?), bool> _recorded;
    private readonly List<RecentLogin> _waiting = [];

    /// <param name="options">Logins are kept as long as the trace, and not at all if it is turned off.</param>
    public LoginRecorder(IActivityStore store, MailTraceOptions options, TimeProvider time)
    {
        (_store, _keepFor, _time) = (store, options.KeepFor, time);
        _recorded = new(RememberedMax, TimeSpan.FromHours(1), time);
        _write = new DelayedWrite(WriteAsync, time);
    }

    /// <summary>Logins before this time have expired.</summary>
    public DateTimeOffset Oldest => _time.GetUtcNow() - _keepFor;

    /// <param name="person">See <see cref="RecentLogin.Person"/>.</param>
    public void Add(AccountId account, string protocol, IPAddress source, string? person = null)
    {
        if (_keepFor == TimeSpan.Zero || _recorded.TryGet((account, protocol, source, person), out _))
        {
            return;
        }

        var text = (source.IsIPv4MappedToIPv6 ? source.MapToIPv4() : source).ToString();
        lock (_gate)
        {
            if (_waiting.Count < WaitingMax)
            {
                _recorded.Set((account, protocol, source, person), true);
                _waiting.Add(new RecentLogin(account, protocol, text, _time.GetUtcNow()) { Person = person });
            }
        }

        _write.Changed();
    }

    /// <summary>Returns the logins of a user that this node has not written yet.</summary>
    public List<RecentLogin> Waiting(AccountId account)
    {
        lock (_gate)
        {
            return _waiting.FindAll(login => login.Account == account);
        }
    }

    /// <summary>Returns the own logins of these users that this node has not written yet.</summary>
    public List<RecentLogin> Waiting(HashSet<AccountId> accounts)
    {
        lock (_gate)
        {
            return _waiting.FindAll(login => login.Person is null && accounts.Contains(login.Account));
        }
    }

    public Task FlushAsync() => _write.FlushAsync();

    public ValueTask DisposeAsync() => _write.DisposeAsync();

    private async Task WriteAsync()
    {
        RecentLogin[] logins;
        lock (_gate)
        {
            logins = [.. _waiting];
        }

        // The order makes all nodes lock the rows in the same sequence.
        var newest = logins.OrderBy(static login => login.Account.Value).ThenByDescending(static login => login.Time)
            .DistinctBy(static login => (login.Account, login.Protocol, login.Source, login.Person));
        foreach (var some in newest.Chunk(RowsPerWrite))
        {
            await _store.AddLoginsAsync(some, Oldest, CancellationToken.None);
        }

        lock (_gate)
        {
            _waiting.RemoveRange(0, logins.Length);
        }
    }
}
