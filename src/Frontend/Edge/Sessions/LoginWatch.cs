using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Doors;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;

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

    /// <summary>Each check renews it. It is read on any thread.</summary>
    public Throttle? Throttle { get; set; }

    /// <summary>The login has opened another mailbox, so its rights are read before every command.</summary>
    public bool IsDelegated => user.Delegation is not null;

    /// <summary>The session runs at an old server. For SMTP, that server only checks the password.</summary>
    public bool IsPassed => user.PassedTo is not null && protocol != "smtp";

    /// <summary>True from a check of a delegated login until the session has taken input.</summary>
    public bool IsAccessFresh { get; set; }

    /// <summary>
    /// Set while the session has another user's folder selected. The background pass calls it, on any thread, after a
    /// change in the tenant, and ends the session if it returns false. It may throw
    /// <see cref="StoreUnavailableException"/>.
    /// </summary>
    public Func<ValueTask<bool>>? StillHasAccess
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }
}

/// <summary>
/// Ends the sessions of users who are suspended or removed, and those whose password was changed or revoked. After a
/// change of its user, domain or tenant, on any node, a session checks its user before it takes more input, and a
/// background pass finds the sessions that are silent. A session in another user's mailbox does not wait for the
/// notice of a change, but reads its rights before every command (invariant I11).
/// </summary>
internal sealed class LoginWatch : IDisposable
{
    /// <summary>With more waiting notices than this, the pass checks all sessions.</summary>
    private const int NoticesMax = 10_000;

    /// <summary>A pass is followed by a pause this many times as long, to limit the load on the store.</summary>
    private const int PauseFactor = 4;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly AccountDirectory _directory;
    private readonly ProfileCache _cache;
    private readonly LoginCheck _check;
    private readonly DoorRoutes _doors;
    private readonly IdleClock _connections;
    private readonly ILogger _log;
    private readonly Lock _gate = new();
    private readonly ChangeLog _versions = new();

    private HashSet<Notice> _changed = [];
    private bool _isRunning;
    private bool _isDisposed;

    public LoginWatch(
        AccountDirectory directory, IDirectoryStore store, ProfileCache cache, Delegations delegations,
        DoorRoutes doors, IdleClock connections, ILogger<LoginWatch> log)
    {
        _directory = directory;
        _cache = cache;
        _doors = doors;
        _connections = connections;
        _log = log;
        _check = new(directory, store, delegations);
        cache.Noticed += OnNoticed;
    }

    /// <summary>The check of the open sessions that a change has started.</summary>
    public PendingWork Pending { get; } = new();

    /// <summary>Called by a session before it takes input. Costs one comparison while nothing changes.</summary>
    /// <param name="isCommand">False for the data of a message or literal, and if there is no input.</param>
    public bool IsCheckDue(ConnectionLogin? login, bool isCommand)
    {
        if (login is null)
        {
            return false;
        }

        if (login.CheckedVersion != _versions.Version && MayHaveChanged(login))
        {
            return true;
        }

        return isCommand && login is { IsDelegated: true, IsAccessFresh: false };
    }

    /// <returns>Why the session must end, or null. After an outage of the store, the pass checks again.</returns>
    public async ValueTask<ConnectionEndReason?> CheckAsync(ConnectionLogin login, IPAddress client)
    {
        login.CheckedVersion = _versions.Version;
        login.IsAccessFresh = true;
        try
        {
            return await FindEndReasonAsync(login, client).ConfigureAwait(false);
        }
        catch (StoreUnavailableException)
        {
            Schedule([new(NoticeKind.Account, login.User.Account.Value, "", Topics.Private)]);
            return login.IsDelegated ? ConnectionEndReason.AccessUnchecked : null;
        }
    }

    public void Dispose()
    {
        _cache.Noticed -= OnNoticed;
        Volatile.Write(ref _isDisposed, true);
    }

    private async ValueTask<ConnectionEndReason?> FindEndReasonAsync(ConnectionLogin login, IPAddress client)
    {
        var checking = login.IsPassed
            ? _doors.CheckAsync(login.User, login.Protocol)
            : _check.RunAsync(login.User, login.Password, ProtocolSwitch.Of(login.Protocol));
        var (end, password, throttle) = await checking.ConfigureAwait(false);
        login.Password = password;
        login.Throttle = throttle;
        var isRefused = throttle?.Refuses(client, _connections.Time.GetUtcNow()) == true;
        return end switch
        {
            LoginEnd.AccountDisabled => ConnectionEndReason.AccountDisabled,
            LoginEnd.LoginRevoked => ConnectionEndReason.LoginRevoked,
            LoginEnd.AccessWithdrawn => ConnectionEndReason.AccessWithdrawn,
            _ => isRefused ? ConnectionEndReason.EndedByAdministrator : null,
        };
    }

    /// <summary>The rights of a delegated login may depend on any domain of its tenant.</summary>
    private bool MayHaveChanged(ConnectionLogin login)
    {
        if (login.IsDelegated || login.CheckedVersion < 0)
        {
            return true;
        }

        var version = _versions.Version;
        var user = login.User;
        if (_versions.HasChanged(Dependency.OfLogin(user.Account, user.Tenant, user.Address), login.CheckedVersion))
        {
            return true;
        }

        login.CheckedVersion = version;
        return false;
    }

    private void OnNoticed(ImmutableArray<Notice> notices)
    {
        Notice[] relevant = [.. notices.Where(static notice => notice.ConcernsLogins || notice.ConcernsRights)];
        if (relevant.Length > 0)
        {
            foreach (var notice in relevant)
            {
                _versions.Add(notice);
            }

            Schedule(relevant);
        }
    }

    private void Schedule(IEnumerable<Notice> notices)
    {
        lock (_gate)
        {
            _changed.UnionWith(notices);
            if (_changed.Count > NoticesMax)
            {
                _changed = [Notice.Everything];
            }

            if (!_isRunning)
            {
                _isRunning = true;
                Pending.Add(Task.Run(RunAsync));
            }
        }
    }

    /// <returns>Null if there is nothing to do; the caller must then stop.</returns>
    private HashSet<Notice>? TakeChanged()
    {
        lock (_gate)
        {
            var changed = _changed;
            _changed = [];
            _isRunning = changed.Count > 0 && !_isDisposed;
            return _isRunning ? changed : null;
        }
    }

    private async Task RunAsync()
    {
        var time = _connections.Time;
        while (TakeChanged() is { } notices)
        {
            var started = time.GetTimestamp();
            var pause = RetryAfter;
            try
            {
                await EndSessionsAsync(new(notices, _directory)).ConfigureAwait(false);
                pause = time.GetElapsedTime(started) * PauseFactor;
            }
            catch (Exception failure)
            {
                if (failure is not StoreUnavailableException && !Volatile.Read(ref _isDisposed))
                {
                    EdgeLog.LoginCheckFailed(_log, failure);
                }

                Schedule(notices);
            }

            await Task.Delay(pause, time).ConfigureAwait(false);
        }
    }

    private async Task EndSessionsAsync(ConcernedUsers concerned)
    {
        foreach (var connection in _connections.Connections())
        {
            if (connection.Login is not { User: var user } login)
            {
                continue;
            }

            var hasAccess = login.StillHasAccess;
            var isConcerned = concerned.MayLoseLogin(user);
            if (!isConcerned && (login.IsDelegated || hasAccess is not null))
            {
                isConcerned = await concerned.MayLoseRightsAsync(user).ConfigureAwait(false);
            }

            if (!isConcerned)
            {
                continue;
            }

            if (await FindEndReasonAsync(login, connection.LoginAddress).ConfigureAwait(false) is { } reason)
            {
                connection.RequestEnd(reason);
            }
            else if (hasAccess is not null && !await hasAccess().ConfigureAwait(false))
            {
                connection.RequestEnd(ConnectionEndReason.AccessWithdrawn);
            }
        }
    }
}
