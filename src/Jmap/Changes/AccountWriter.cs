using MailCluster.Actors.Mailboxes.Access;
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
/// <param name="ifInState">The state that the client requires before the first commit, or null.</param>
/// <param name="isOfMailboxes">True if the call changes Mailboxes, and false if it changes Emails.</param>
internal sealed class AccountWriter(JmapCall call, string? ifInState, bool isOfMailboxes = false)
{
    /// <summary>The attempts at one commit. Each conflict means that another write has succeeded meanwhile.</summary>
    private const int AttemptsMax = 50;

    /// <summary>The MODSEQs of this call's commits. A change of folders alone has none.</summary>
    private readonly List<ModSeq> _commits = [];

    /// <summary>The account before the first commit.</summary>
    private MailAccount? _before;
    private bool _hasWritten;

    /// <summary>
    /// The actor's count of folder changes, which a batch of such changes must name. It exists only in the actor's
    /// memory, so the first attempt conflicts, and the reply supplies the count for the next one.
    /// </summary>
    private long _folderVersion;

    public JmapCall Call => call;

    /// <summary>The error of the whole call. Once it is set, nothing more is written.</summary>
    public JmapError? Failure { get; private set; }

    /// <summary>True while the call has changed only flags. The new state is then known without a read.</summary>
    public bool HasOnlyFlags { get; set; } = !isOfMailboxes;

    /// <summary>Returns the account for the next plan. Until the first commit, it also checks ifInState.</summary>
    public async ValueTask<MailAccount> OpenAsync()
    {
        var account = await call.OpenAccountAsync(call.Account.Mailbox, withCounts: isOfMailboxes);
        if (!_hasWritten)
        {
            _before = account;
            if (Failure is null && !FitsIfInState(account))
            {
                Failure = JmapError.StateMismatch;
            }
        }

        return account;
    }

    /// <summary>Returns the condition under which the actor commits a plan, or null if it always may.</summary>
    /// <param name="impact">The least impact of a write that invalidates the plan. Null if none does.</param>
    public ChangeCondition? ConditionOf(MailAccount account, WriteImpact? impact)
    {
        if (ifInState is not null && !_hasWritten)
        {
            // Every write changes the state, even a delivery.
            impact = WriteImpact.Delivery;
        }

        if (impact is null)
        {
            return null;
        }

        return new(account.ModSeq, impact.Value) { FolderVersion = isOfMailboxes ? _folderVersion : null };
    }

    /// <summary>Plans and commits one batch, and repeats both after a conflict.</summary>
    /// <param name="commit">
    /// Plans and commits the batch, given the account and the number of the attempt. It returns the default if there is
    /// nothing to write.
    /// </param>
    /// <returns>The result of the last attempt, or the default if <see cref="Failure"/> is set.</returns>
    public async ValueTask<Permitted<MailboxChanged>> CommitAsync(
        Func<MailAccount, int, ValueTask<Permitted<MailboxChanged>>> commit)
    {
        for (var attempt = 1; ; attempt++)
        {
            var account = await OpenAsync();
            if (Failure is not null)
            {
                return default;
            }

            var result = await AttemptAsync(commit, account, attempt);
            if (result.Value is not { } changed || ExceedsLimit(changed))
            {
                return result;
            }

            if (changed.Outcome == ChangeOutcome.Done)
            {
                if (changed.ModSeq != default)
                {
                    _commits.Add(changed.ModSeq);
                }

                _hasWritten = true;
                return result;
            }

            if (changed.Outcome == ChangeOutcome.Conflict && attempt < AttemptsMax)
            {
                _folderVersion = changed.FolderVersion;
            }
            else
            {
                // The next pass sees the failure, and ends the loop.
                var mayHaveWritten = _hasWritten || changed.Outcome == ChangeOutcome.Unknown || !changed.Parts.IsEmpty;
                Failure = mayHaveWritten ? JmapError.PartialFail : JmapError.Unavailable;
            }
        }
    }

    /// <summary>
    /// Ends a plan for Emails that has nothing to write, perhaps because another client has just made the same change.
    /// The new state and the later calls include that change. The plan conflicts if ifInState no longer holds.
    /// </summary>
    public async ValueTask<Permitted<MailboxChanged>> SkipCommitAsync()
    {
        var account = await call.CatchUpAsync(call.Account.Mailbox);
        if (!FitsIfInState(account))
        {
            return new MailboxChanged(ChangeOutcome.Conflict);
        }

        return default;
    }

    /// <summary>Returns the response of the call with its old and new state, or the <see cref="Failure"/>.</summary>
    /// <remarks>
    /// The old state is null if another write came between the two states. A client in the old state would otherwise
    /// go straight to the new one, and never ask for that write. A user who may read only some folders gets the old
    /// state only if it equals the new one, because its absence would otherwise reveal a write to a hidden folder.
    /// </remarks>
    /// <param name="respond">Builds the response from the old state and the new state.</param>
    public async ValueTask<MethodResult> RespondAsync(Func<string?, string, JsonObject> respond)
    {
        var before = _before ?? await OpenAsync();
        if (Failure is not null)
        {
            return Failure;
        }

        var readsAllFolders = before.Rights.Has(AccessRights.Reader);
        if (HasOnlyFlags && _commits.Count > 0 && before.EmailStateAfterFlags(_commits) is { } newState)
        {
            return respond(readsAllFolders ? before.EmailState : null, newState);
        }

        var after = await call.OpenAccountAsync(before.Owner, withCounts: isOfMailboxes);

        // Each commit of this call accounts for one MODSEQ. Any further rise comes from another write.
        var hasNoOtherWrites = after.ModSeq.Value - before.ModSeq.Value <= _commits.Count;
        var showsOldState = readsAllFolders ? hasNoOtherWrites : StateOf(before) == StateOf(after);
        return respond(showsOldState ? StateOf(before) : null, StateOf(after));
    }

    private static bool ExceedsLimit(MailboxChanged changed) =>
        changed.Outcome is ChangeOutcome.OverQuota or ChangeOutcome.LimitReached;

    /// <summary>Makes one attempt, and drops the request's copy of the account if it may now be out of date.</summary>
    private async ValueTask<Permitted<MailboxChanged>> AttemptAsync(
        Func<MailAccount, int, ValueTask<Permitted<MailboxChanged>>> commit, MailAccount account, int attempt)
    {
        call.MayHaveWritten = true;
        var isOutOfDate = true;
        try
        {
            var result = await commit(account, attempt);
            isOutOfDate = result.Value is { } changed && !ExceedsLimit(changed);
            return result;
        }
        finally
        {
            if (isOutOfDate)
            {
                call.ForgetAccount(account.Owner);
            }
        }
    }

    private bool FitsIfInState(MailAccount account) =>
        ifInState is null || _hasWritten || ifInState == StateOf(account);

    private string StateOf(MailAccount account) => isOfMailboxes ? account.MailboxState : account.EmailState;
}
