using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The user of a connection.</summary>
internal sealed class ConnectionLogin(SaslIdentity user, string protocol)
{
    public SaslIdentity User => user;

    public string Protocol => protocol;

    /// <summary>The <see cref="LoginWatch"/> version of the last check. The first command is always checked.</summary>
    public long CheckedVersion { get; set; } = -1;

    /// <summary>Each check renews it, so that it follows a rehash of the same password.</summary>
    public PasswordStamp? Password { get; set; } = user.Password;
}

/// <summary>
/// Ends the sessions of users who are suspended or removed, and those whose password was changed or revoked. After a
/// change of the directory, made on any node, each session checks its user before it takes more input, and a
/// background pass finds the sessions that are silent.
/// </summary>
internal sealed class LoginWatch : IDisposable
{
    /// <summary>With more changed domains than this, the pass checks all sessions.</summary>
    private const int DomainsMax = 1000;

    /// <summary>A pass is followed by a pause this many times as long, to limit the load on the store.</summary>
    private const int PauseFactor = 4;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly AccountDirectory _directory;
    private readonly IDirectoryStore _store;
    private readonly IdleClock _connections;
    private readonly ILogger _log;
    private readonly Lock _gate = new();

    /// <summary>The folded names of changed domains; the empty name stands for all.</summary>
    private HashSet<string> _changed = [];
    private bool _isRunning;
    private bool _isDisposed;
    private long _version;

    /// <param name="directory">Subscribed to the store first, so its cache is cleared before our handler runs.</param>
    public LoginWatch(AccountDirectory directory, IDirectoryStore store, IdleClock connections, ILogger<LoginWatch> log)
    {
        (_directory, _store, _connections, _log) = (directory, store, connections, log);
        store.Changed += OnChanged;
    }

    /// <summary>Called by a session before it takes input. Costs one comparison while nothing changes.</summary>
    public bool IsCheckDue(ConnectionLogin? login) =>
        login is not null && login.CheckedVersion != Volatile.Read(ref _version);

    /// <returns>Why the session must end, or null. After an outage of the store, the pass checks again.</returns>
    public async ValueTask<ConnectionEndReason?> CheckAsync(ConnectionLogin login)
    {
        login.CheckedVersion = Volatile.Read(ref _version);
        try
        {
            return await FindEndReasonAsync(login).ConfigureAwait(false);
        }
        catch (StoreUnavailableException)
        {
            Schedule(DomainOf(login.User));
            return null;
        }
    }

    public void Dispose()
    {
        _store.Changed -= OnChanged;
        Volatile.Write(ref _isDisposed, true);
    }

    private static string DomainOf(SaslIdentity user) =>
        DomainName.Fold(user.Address[(user.Address.LastIndexOf('@') + 1)..]);

    /// <summary>
    /// A user who was added again under the same address has another id. After a move to another tenant, the session
    /// would still send mail under the old one.
    /// </summary>
    private async ValueTask<ConnectionEndReason?> FindEndReasonAsync(ConnectionLogin login)
    {
        var user = login.User;
        if (await _directory.FindLoginAsync(user.Address, CancellationToken.None).ConfigureAwait(false)
                is not { Suspended: false, HasNoLogin: false } account
            || account.Id != user.Account || account.Tenant != user.Tenant)
        {
            return ConnectionEndReason.AccountDisabled;
        }

        var current = account.PasswordStamp;
        var isValid = user.AppPassword is { } number
            ? account.AppPasswords.Any(device => device.Number == number)
            : login.Password?.IsSamePassword(current) ?? true;
        var protocol = ProtocolSwitch.Of(login.Protocol);
        if (!isValid || account.SwitchedOff.HasFlag(protocol) || (account.IsClosed && protocol != UserSwitches.Smtp))
        {
            return ConnectionEndReason.LoginRevoked;
        }

        if (login.Password is { } known && known != current)
        {
            login.Password = current;
        }

        return null;
    }

    private void OnChanged(string domain)
    {
        Interlocked.Increment(ref _version);
        Schedule(domain.Length == 0 ? "" : DomainName.Fold(domain));
    }

    private void Schedule(string domain)
    {
        lock (_gate)
        {
            if (domain.Length == 0 || _changed.Count >= DomainsMax)
            {
                _changed.Add("");
            }
            else
            {
                _changed.UnionWith([domain, DomainName.OtherForm(domain) ?? domain]);
            }

            if (!_isRunning)
            {
                _isRunning = true;
                _ = Task.Run(RunAsync);
            }
        }
    }

    /// <returns>Null if there is nothing to do; the caller must then stop.</returns>
    private HashSet<string>? TakeChanged()
    {
        lock (_gate)
        {
            (var changed, _changed) = (_changed, []);
            _isRunning = changed.Count > 0 && !_isDisposed;
            return _isRunning ? changed : null;
        }
    }

    private async Task RunAsync()
    {
        var time = _connections.Time;
        while (TakeChanged() is { } domains)
        {
            var (started, pause) = (time.GetTimestamp(), RetryAfter);
            try
            {
                await EndSessionsAsync(domains).ConfigureAwait(false);
                pause = time.GetElapsedTime(started) * PauseFactor;
            }
            catch (Exception failure)
            {
                if (failure is not StoreUnavailableException && !Volatile.Read(ref _isDisposed))
                {
                    EdgeLog.LoginCheckFailed(_log, failure);
                }

                Schedule("");
            }

            await Task.Delay(pause, time).ConfigureAwait(false);
        }
    }

    private async Task EndSessionsAsync(HashSet<string> domains)
    {
        var isAll = domains.Contains("");
        foreach (var connection in _connections.Connections())
        {
            if (connection.Login is { User: var user } login && (isAll || domains.Contains(DomainOf(user)))
                && await FindEndReasonAsync(login).ConfigureAwait(false) is { } reason)
            {
                connection.RequestEnd(reason);
            }
        }
    }
}
