using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>The plan for one Email. An error takes precedence. Without an error or an edit, nothing changes.</summary>
internal readonly record struct EmailPlan(JmapError? Error, MessageEdit? Edit)
{
    public static EmailPlan Refuse(JmapError? error) => new(error, Edit: null);
}

/// <summary>Plans the write of one Email. It runs again for each attempt to commit.</summary>
/// <param name="email">The Email as it is now, or null if it does not exist.</param>
internal delegate EmailPlan EmailPlanner(MailAccount account, StoredEmail? email);

/// <summary>The creation, update or destruction of one Email, which shares its commit with others.</summary>
/// <param name="key">The id or creation id under which the result is reported.</param>
internal sealed class EmailWrite(string key, BodyId? id, EmailPlanner planner)
{
    /// <summary>Limits the rows of one commit, so that it does not delay other mail. A move takes two rows.</summary>
    private const int RowsMax = 2000;

    /// <summary>
    /// In this many attempts, a concurrent change of flags makes a move conflict. Later attempts ignore such changes,
    /// so that a client that keeps changing flags cannot block the move.
    /// </summary>
    private const int StrictAttempts = 10;

    public string Key => key;

    public BodyId? Id => id;

    /// <summary>The message of a new Email.</summary>
    public IStagedMessage? Staged { get; init; }

    public JmapError? Error { get; private set; }

    public MessageEdit? Edit { get; private set; }

    /// <summary>True if <see cref="TryReplaceAsync"/> has already committed this write.</summary>
    public bool IsSettled { get; private set; }

    /// <summary>
    /// Makes all creations and the removals in one commit, so that the quota judges the final state (RFC 8620 §5.3). If
    /// a creation is refused, it writes nothing and returns false.
    /// </summary>
    public static async ValueTask<bool> TryReplaceAsync(
        AccountWriter writer, EmailWrite[] creations, EmailWrite[] removals)
    {
        EmailWrite[] writes = [.. creations, .. removals];
        var result = await writer.CommitAsync(TryUnlessRefusedAsync);
        var isDone = result.Value?.Outcome == ChangeOutcome.Done;
        foreach (var write in writes)
        {
            write.IsSettled = isDone;
        }

        return isDone;

        ValueTask<Permitted<MailboxChanged>> TryUnlessRefusedAsync(MailAccount account, int attempt)
        {
            foreach (var creation in creations)
            {
                if (!creation.Plan(account, email: null))
                {
                    // The default tells the writer that there is nothing to write.
                    return default;
                }
            }

            return TryAsync(writer, account, writes, writes.Length, attempt);
        }
    }

    /// <summary>Tries all writes in one commit. If they exceed a limit together, it tries each half.</summary>
    /// <param name="total">The number of Emails in the user's whole action.</param>
    public static async ValueTask RunAsync(AccountWriter writer, EmailWrite[] writes, int total)
    {
        if (writes is [])
        {
            return;
        }

        var result = await writer.CommitAsync((account, attempt) => TryAsync(writer, account, writes, total, attempt));
        if (result.Value is not { } changed || changed.Outcome == ChangeOutcome.Done)
        {
            return;
        }

        // The only other outcomes that the writer returns are an exceeded quota and an exceeded limit.
        if (writes is [var only])
        {
            only.Error = changed.Outcome == ChangeOutcome.OverQuota
                ? new JmapError("overQuota", "The mailbox is full.")
                : EmailValues.TooManyKeywords;
            return;
        }

        var half = writes.Length / 2;
        await RunAsync(writer, writes[..half], total);
        await RunAsync(writer, writes[half..], total);
    }

    /// <summary>Makes one attempt: reads the Emails, plans their edits, and commits them as one batch.</summary>
    private static async ValueTask<Permitted<MailboxChanged>> TryAsync(
        AccountWriter writer, MailAccount account, EmailWrite[] writes, int total, int attempt)
    {
        var storedIds = writes.Where(static write => write.Staged is null).Select(static write => write.Id);
        var (current, emails) = await writer.Call.FindEmailsAsync(account, [.. storedIds.OfType<BodyId>()]);
        if (current != account)
        {
            // The read has met a new folder, and has opened the account again.
            return new MailboxChanged(ChangeOutcome.Conflict);
        }

        List<EmailWrite> planned = [];
        foreach (var write in writes)
        {
            var email = emails.GetValueOrDefault(write.Id ?? default);
            if (write.Plan(account, email))
            {
                planned.Add(write);
            }
        }

        if (planned.Count == 0)
        {
            return await writer.SkipCommitAsync();
        }

        var edits = planned.ConvertAll(static write => write.Edit!);
        var rows = edits.Sum(static edit => edit.Added.Length + edit.Kept.Length + edit.Removed.Length);
        if (edits.Count > 1 && rows > RowsMax)
        {
            return new MailboxChanged(ChangeOutcome.LimitReached);
        }

        if (edits.Exists(static edit => edit.Added.Length > 0 || edit.Removed.Length > 0))
        {
            writer.HasOnlyFlags = false;
        }

        // The bodies of new Emails join the commit.
        var access = writer.Call.Request.Access;
        foreach (var write in planned)
        {
            if (write.Staged is { } message)
            {
                access.Staged.Add(message);
            }
        }

        try
        {
            var condition = writer.ConditionOf(account, LeastConflictingWrite(edits, attempt));
            return await access.EditMessagesAsync(account.Owner, edits, total, condition);
        }
        finally
        {
            access.Staged.Forget();
        }
    }

    /// <summary>Returns the least impact of another write that invalidates the edits, or null if none does.</summary>
    /// <remarks>The impacts rise from Delivery through Change to Removal. A lower one means more conflicts.</remarks>
    private static WriteImpact? LeastConflictingWrite(List<MessageEdit> edits, int attempt)
    {
        // New Emails depend on no stored row.
        if (edits.TrueForAll(static edit => edit.Source is null))
        {
            return null;
        }

        // A copy or a move takes along the flags that it has read.
        var copiesFlags = edits.Exists(static edit => edit is { Source: not null, Added.Length: > 0 });
        if (copiesFlags && attempt <= StrictAttempts)
        {
            return WriteImpact.Change;
        }

        // Any other edit needs only that its rows still exist.
        return WriteImpact.Removal;
    }

    /// <summary>Sets <see cref="Error"/> and <see cref="Edit"/>. Returns whether there is something to write.</summary>
    private bool Plan(MailAccount account, StoredEmail? email)
    {
        var plan = planner(account, email);
        Edit = plan.Edit;
        Error = plan.Error;
        if (Error is null && Edit is { IsAllowed: false })
        {
            Error = JmapError.Forbidden("You lack a right on one of the Mailboxes.");
        }

        return Error is null && Edit is not null;
    }
}
