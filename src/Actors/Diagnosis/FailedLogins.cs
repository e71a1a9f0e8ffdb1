using MailCluster.Actors.Accounts;
using MailCluster.Actors.Diagnosis.MessageTrace;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Diagnosis;

/// <summary>
/// Records the failed logins of all protocols in the trace and the log. People type passwords into the name field, so
/// a name is recorded only if its domain is hosted, or if it is a user's.
/// </summary>
internal sealed class FailedLogins(MailTrace trace, AccountDirectory directory, TimeProvider time, ILoggerFactory log)
{
    /// <summary>This is well above the number of failures after which fail2ban acts.</summary>
    private const int LinesPerClientMax = 30;

    private const int LinesMax = 6000;

    /// <summary>Bounds the failures that wait for a slow store. Further ones are recorded without a name.</summary>
    private const int LookupsMax = 1000;

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly ILogger _log = log.CreateLogger("MailCluster.Logins");
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _linesByClient = [];
    private long _windowStart;
    private int _lines;
    private int _lookups;

    /// <summary>The failures that are still being recorded.</summary>
    public PendingWork Pending { get; } = new();

    /// <summary>Never waits.</summary>
    /// <param name="client">The IP address.</param>
    /// <param name="name">The name as the client sent it, or an empty string.</param>
    public void Add(string protocol, string client, string name, string reason) =>
        Pending.Add(AddAsync(protocol, client, name, reason));

    private async Task AddAsync(string protocol, string client, string name, string reason)
    {
        var user = await FindUserAsync(name);
        trace.Add(new(default, TraceKind.LoginFailed, Source: client, User: user, Reason: $"{protocol}: {reason}"));
        if (TryCountLine(client))
        {
            TraceLog.LoginFailed(_log, client, protocol, reason, user);
        }
    }

    /// <summary>Returns the name to record, or an empty string. For a login name, it is the user's address.</summary>
    private async ValueTask<string> FindUserAsync(string name)
    {
        try
        {
            if (Interlocked.Increment(ref _lookups) > LookupsMax || name.Length is 0 or > TraceEvent.TextLengthMax
                || name.Any(char.IsControl))
            {
                return "";
            }

            var at = name.LastIndexOf('@');
            if (at < 0)
            {
                return (await directory.FindLoginAsync(name, NameUse.Login, CancellationToken.None))?.Address ?? "";
            }

            return at > 0 && await directory.IsOursAsync(name[(at + 1)..], CancellationToken.None) ? name : "";
        }
        catch (StoreUnavailableException)
        {
            return "";
        }
        finally
        {
            Interlocked.Decrement(ref _lookups);
        }
    }

    private bool TryCountLine(string client)
    {
        lock (_gate)
        {
            if (_lines == 0 || time.GetElapsedTime(_windowStart) >= Window)
            {
                _linesByClient.Clear();
                (_windowStart, _lines) = (time.GetTimestamp(), 0);
            }

            var ofClient = _linesByClient.GetValueOrDefault(client);
            if (_lines == LinesMax || ofClient == LinesPerClientMax)
            {
                return false;
            }

            (_linesByClient[client], _lines) = (ofClient + 1, _lines + 1);
            return true;
        }
    }
}
