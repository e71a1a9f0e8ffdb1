using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>
/// Makes the commits of one call. Each is planned from the account as it was read. If that is out of date, the
/// mailbox's actor refuses the commit, and it is planned again (decision 90).
/// </summary>
internal sealed class AccountWriter(JmapCall call, string? ifInState, bool isOfMailboxes = false)
{
    /// <summary>Each conflict means that another write has succeeded.</summary>
    private const int AttemptsMax = 50;

    private readonly List<ModSeq> _commits = [];

    /// <summary>The account before the first commit.</summary>
    private MailAccount? _before;
    private bool _hasWritten;

    /// <summary>A change of folders first conflicts, and so learns this from the actor.</summary>
    private long _folderVersion;

    public JmapCall Call => call;

    /// <summary>The error of the whole call. Once it is set, nothing more is written.</summary>
    public JmapError? Failure { get; private set; }

    /// <summary>While this is true, the new state is known without a read.</summary>
    public bool HasOnlyFlags { get; set; } = !isOfMailboxes;

    public async ValueTask<MailAccount> OpenAsync()
    {
        var account = await call.OpenAccountAsync(call.Account.Mailbox, withCounts: isOfMailboxes);
        if (!_hasWritten)
        {
            _before = account;
            Failure ??= FitsIfInState(account) ? null : JmapError.StateMismatch;
        }

        return account;
    }

    /// <summary>The first commit of a call with ifInState tolerates no other write at all.</summary>
    /// <param name="impact">The least impact of a write that invalidates the plan. Null if none does.</param>
    public ChangeCondition? ConditionOf(MailAccount account, WriteImpact? impact) =>
        (ifInState is not null && !_hasWritten ? WriteImpact.Delivery : impact) is { } least
            ? new(account.ModSeq, least) { FolderVersion = isOfMailboxes ? _folderVersion : null } : null;

    /// <param name="commit">Gets the number of the attempt. Returns the default if there is nothing to write.</param>
    public async ValueTask<Permitted<MailboxChanged>> CommitAsync(
        Func<MailAccount, int, ValueTask<Permitted<MailboxChanged>>> commit)
    {
        for (var attempt = 1; await OpenAsync() is var account && Failure is null; attempt++)
        {
            call.MayHaveWritten = true;
            Permitted<MailboxChanged> result = new MailboxChanged(ChangeOutcome.Unknown);
            try
            {
                result = await commit(account, attempt);
            }
            finally
            {
                if (result.Value is { Outcome: not (ChangeOutcome.OverQuota or ChangeOutcome.LimitReached) })
                {
                    call.ForgetAccount(account.Owner);
                }
            }

            switch (result.Value?.Outcome)
            {
                case ChangeOutcome.Done:
                    _commits.AddRange(result.Value.ModSeq == default ? [] : [result.Value.ModSeq]);
                    _hasWritten = true;
                    return result;
                case null or ChangeOutcome.OverQuota or ChangeOutcome.LimitReached:
                    return result;
                case ChangeOutcome.Conflict when attempt < AttemptsMax:
                    _folderVersion = result.Value.FolderVersion;
                    break;
                default:
                    Failure = _hasWritten || result.Value.Outcome == ChangeOutcome.Unknown
                        || !result.Value.Parts.IsEmpty ? JmapError.PartialFail : JmapError.Unavailable;
                    break;
            }
        }

        return default;
    }

    /// <summary>
    /// Ends a plan for Emails that has nothing to write, perhaps because another client has just made the same change.
    /// The new state and the later calls include that change. The plan conflicts if ifInState no longer holds.
    /// </summary>
    public async ValueTask<Permitted<MailboxChanged>> SkipCommitAsync()
    {
        var account = await call.CatchUpAsync(call.Account.Mailbox);
        return FitsIfInState(account) ? default(Permitted<MailboxChanged>) : new MailboxChanged(ChangeOutcome.Conflict);
    }

    /// <summary>
    /// If another write came in between, the old state is left out. A client in that state would otherwise go on to
    /// the new one, and never ask for that write. A reader of single folders gets it only if nothing has changed,
    /// because it would reveal whether a hidden folder was written.
    /// </summary>
    public async ValueTask<MethodResult> RespondAsync(Func<string?, string, JsonObject> respond)
    {
        var before = _before ?? await OpenAsync();
        if (Failure is not null)
        {
            return Failure;
        }

        var readsAll = before.Rights.Has(AccessRights.Reader);
        if (HasOnlyFlags && _commits.Count > 0 && before.EmailStateAfterFlags(_commits) is { } known)
        {
            return respond(readsAll ? before.EmailState : null, known);
        }

        var after = await call.OpenAccountAsync(before.Owner, withCounts: isOfMailboxes);
        var isAlone = readsAll
            ? after.ModSeq.Value - before.ModSeq.Value <= _commits.Count : StateOf(before) == StateOf(after);
        return respond(isAlone ? StateOf(before) : null, StateOf(after));
    }

    private bool FitsIfInState(MailAccount account) =>
        ifInState is null || _hasWritten || ifInState == StateOf(account);

    private string StateOf(MailAccount account) => isOfMailboxes ? account.MailboxState : account.EmailState;
}
