using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// The shortest retention period of any mailbox, which POP3 announces before login (RFC 2449 §6.7). The value is cached
/// for CAPA and reloaded when limits change.
/// </summary>
public sealed class ShortestRetention
{
    private readonly IQuotaStore _store;
    private readonly RetentionOptions _options;
    private readonly ILogger _log;
    private int _days;

    public ShortestRetention(IQuotaStore store, RetentionOptions options, ILoggerFactory log)
    {
        _store = store;
        _options = options;
        _log = log.CreateLogger("MailCluster.Mailboxes");
        _days = options.PresetDays ?? 0;
        store.Changed += () => Pending.Add(LookAsync());
    }

    /// <summary>The period in days, or null if no mailbox has one.</summary>
    public int? Days => Volatile.Read(ref _days) is > 0 and var days ? days : null;

    /// <summary>The reloads that a change of limits has started.</summary>
    internal PendingWork Pending { get; } = new();

    /// <summary>
    /// Reloads the value. Call it once before the listeners open. If the store is unavailable, the old value is kept.
    /// </summary>
    public async Task LookAsync()
    {
        try
        {
            var days = await _store.ShortestRetentionAsync(CancellationToken.None);
            Volatile.Write(ref _days, Math.Min(days ?? int.MaxValue, _options.PresetDays ?? int.MaxValue) is
                < int.MaxValue and var min ? min : 0);
        }
        catch (StoreUnavailableException failure)
        {
            MailboxLog.RetentionFailed(_log, failure);
        }
    }
}
