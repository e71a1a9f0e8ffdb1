using MailCluster.Actors;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Imap;
using MailCluster.Storage.Stores.Migration;
using Microsoft.Extensions.Logging;

namespace MailCluster.Import.OldMail;

/// <summary>Runs an import for a few minutes on one connection, and decides when and whether it goes on.</summary>
/// <param name="row">The import, with the number of this turn.</param>
internal sealed partial class OldMailTurn(OldMailDependencies node, OldMailRow row, string password, ILogger log)
{
    /// <summary>The import ends after this many turns in a row that the old server has made fail.</summary>
    private const int FailuresMax = 3;

    /// <summary>
    /// After this time, the turn ends with its next batch, so that waiting imports get theirs. The time begins with the
    /// first batch, because each turn first looks into all the folders that are done.
    /// </summary>
    private static readonly TimeSpan Length = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan LengthMax = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan UnavailablePause = TimeSpan.FromSeconds(10);

    private readonly OldMailProgress _progress = OldMailProgress.Parse(row.Progress);
    private readonly DateTimeOffset _start = node.Time.GetUtcNow();
    private DateTimeOffset _ends = row.Ends;
    private DateTimeOffset? _firstBatch;

    private DateTimeOffset Now => node.Time.GetUtcNow();

    private OldMailState Working => _progress.IsCopied ? OldMailState.Following : OldMailState.Copying;

    /// <param name="cancel">Ends the turn without a result. The import then stays due.</param>
    public async Task RunAsync(CancellationToken cancel)
    {
        if (!_progress.IsCopied && _start >= _ends)
        {
            await EndAsync(OldMailState.Failed, OldMailProblem.Expired, cancel);
            return;
        }

        using var timeout = new CancellationTokenSource(LengthMax, node.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancel);
        bool isComplete;
        try
        {
            var user = await FindUserAsync();
            isComplete = await node.Servers.UseAsync(
                user, new(row.Server, row.Login, password), _progress.HasLoggedIn,
                account => CopyAsync(account, end.Token));
        }
        catch (Exception fault) when (!cancel.IsCancellationRequested)
        {
            var problem = timeout.IsCancellationRequested ? OldMailProblem.Timeout : ProblemOf(fault);
            await FailAsync(problem, (fault as SourceFault)?.RetryAfter, cancel);
            return;
        }

        if (isComplete)
        {
            await CompleteAsync(cancel);
        }
        else
        {
            _ = await SaveAsync(Working, null, Now, OldMailNotice.None, cancel);
        }
    }

    private OldMailProblem ProblemOf(Exception fault)
    {
        if (OldMailFault.ProblemOf(fault) is { } problem)
        {
            return problem;
        }

        if (fault is CommandException or StoreUnavailableException or AskFailedException)
        {
            return OldMailProblem.Unavailable;
        }

        // The old server's data is the likeliest trigger, and the import must not repeat it forever.
        Threw(log, row.Address, fault);
        return OldMailProblem.BadAnswer;
    }

    private async Task<AccountRecord> FindUserAsync() =>
        await node.Owners.FindAsync(row.Mailbox) is { } user && OldMailRules.MayImport(user)
            ? user : throw new OldMailFault(OldMailProblem.AccountClosed);

    private async Task<bool> CopyAsync(ImapAccount account, CancellationToken cancel)
    {
        account.Downloads = (_progress.DayEnd, _progress.DayBytes);
        try
        {
            var old = await OldMailbox.OpenAsync(account, node.Folders, row.Mailbox, cancel);
            _progress.HasLoggedIn = true;
            if (!_progress.IsCopied)
            {
                Copying(log, row.Address, row.Server);
            }

            var source = $"{row.Login} at {OldServers.Parse(row.Server)}";
            var pass = new OldMailPass(node, old, new(node, row.Mailbox), _progress, source, NoteBatchAsync, cancel)
            {
                IsLast = _start >= _ends,
            };
            return await pass.RunAsync();
        }
        finally
        {
            (_progress.DayEnd, _progress.DayBytes) = account.Downloads;
        }

        async Task<bool> NoteBatchAsync()
        {
            _ = await FindUserAsync();
            _progress.Failures = 0;
            (_progress.DayEnd, _progress.DayBytes) = account.Downloads;
            _firstBatch ??= Now;
            return await SaveAsync(Working, null, row.Due, OldMailNotice.None, cancel) && Now - _firstBatch < Length;
        }
    }

    private async Task CompleteAsync(CancellationToken cancel)
    {
        var isFirst = !_progress.IsCopied;
        _progress.IsCopied = true;
        _progress.Passes++;
        _progress.Failures = 0;
        if (isFirst)
        {
            _ends = Now + node.Options.FollowFor;
        }

        // The last pass begins after the end, so that it finds all mail up to then.
        if (_ends <= (isFirst ? Now : _start))
        {
            await EndAsync(OldMailState.Finished, null, cancel);
            return;
        }

        var notice = isFirst ? OldMailNotice.Copied : OldMailNotice.None;
        _ = await SaveAsync(OldMailState.Following, null, After(node.Options.FollowInterval), notice, cancel);
    }

    private async Task FailAsync(OldMailProblem problem, TimeSpan? retryAfter, CancellationToken cancel)
    {
        node.Metrics.Count(problem);
        if (problem == OldMailProblem.AccountClosed)
        {
            await EndAsync(OldMailState.Stopped, problem, cancel);
            return;
        }

        if (problem is OldMailProblem.LoginRefused or OldMailProblem.Timeout or OldMailProblem.BadAnswer)
        {
            _progress.Failures++;
        }

        if (IsFinal(problem) || _start >= _ends)
        {
            // The texts of these problems promise that the import goes on.
            var isWaiting = problem is OldMailProblem.MailboxFull or OldMailProblem.Throttled
                or OldMailProblem.Unavailable;
            await EndAsync(OldMailState.Failed, isWaiting ? OldMailProblem.Expired : problem, cancel);
            return;
        }

        var pause = problem == OldMailProblem.Unavailable ? UnavailablePause : node.Options.FollowInterval;
        var warns = problem == OldMailProblem.MailboxFull && !_progress.HasWarnedOfQuota;
        _progress.HasWarnedOfQuota |= warns;
        var notice = warns ? OldMailNotice.Full : OldMailNotice.None;
        _ = await SaveAsync(OldMailState.Paused, problem, After(retryAfter ?? pause), notice, cancel);
    }

    private bool IsFinal(OldMailProblem problem) => problem switch
    {
        OldMailProblem.TooLarge or OldMailProblem.SameMailbox => true,
        OldMailProblem.TooManyFailures or OldMailProblem.Throttled or OldMailProblem.Unavailable => false,

        // If no login has worked yet, the server or the password is probably wrong.
        _ => !_progress.HasLoggedIn || _progress.Failures >= FailuresMax,
    };

    private DateTimeOffset After(TimeSpan pause) => Now + pause < _ends ? Now + pause : _ends;

    private async Task EndAsync(OldMailState state, OldMailProblem? problem, CancellationToken cancel)
    {
        _ends = Now;
        var notice = state == OldMailState.Stopped ? OldMailNotice.None : OldMailNotice.Ended;
        if (await SaveAsync(state, problem, null, notice, cancel))
        {
            Ended(log, row.Address, row.Server, problem?.ToString() ?? "Finished", _progress.Copied);
        }
    }

    /// <param name="notice">It is stored with the state that it reports, and the job sends it.</param>
    private Task<bool> SaveAsync(
        OldMailState state, OldMailProblem? problem, DateTimeOffset? due, OldMailNotice notice,
        CancellationToken cancel) =>
        node.Store.SaveAsync(
            row with
            {
                State = (long)state, Problem = (long?)problem, Ends = _ends, Due = due, Progress = _progress.ToJson(),
                Notice = (long)notice,
            },
            cancel);

    [LoggerMessage(4330, LogLevel.Information, "This node is copying the old mail of {User} from {Server}.")]
    private static partial void Copying(ILogger log, string user, string server);

    [LoggerMessage(
        4331, LogLevel.Information,
        "The import of the old mail of {User} from {Server} has ended: {Result}. Messages copied: {Messages}.")]
    private static partial void Ended(ILogger log, string user, string server, string result, long messages);

    [LoggerMessage(4332, LogLevel.Error, "A turn of the import of the old mail of {User} failed because of a bug.")]
    private static partial void Threw(ILogger log, string user, Exception failure);
}
