using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>Plans the write of one Email. An error takes precedence, and without either nothing is to do.</summary>
/// <param name="email">The Email as it is now, or null.</param>
internal delegate (JmapError? Error, MessageEdit? Edit) EmailPlan(MailAccount account, StoredEmail? email);

/// <summary>The creation, update or destruction of one Email, which shares its commit with others.</summary>
/// <param name="key">The id or creation id under which the result is reported.</param>
internal sealed class EmailWrite(string key, BodyId? id, EmailPlan plan)
{
    /// <summary>The rows of one commit, so that it does not delay other mail. It allows 1,000 moves.</summary>
    private const int RowsMax = 2000;

    /// <summary>After this many conflicts, a move no longer waits for a pause in the changes of flags.</summary>
    private const int StrictAttempts = 10;

    public string Key => key;

    public BodyId? Id => id;

    /// <summary>The message of a new Email.</summary>
    public IStagedMessage? Staged { get; init; }

    public JmapError? Error { get; private set; }

    public MessageEdit? Edit { get; private set; }

    /// <summary>The write was a part of a successful <see cref="TryReplaceAsync"/>.</summary>
    public bool IsSettled { get; private set; }

    /// <summary>
    /// Makes all creations and the removals in one commit, so that the quota judges the final state (RFC 8620 §5.3). If
    /// a creation is refused, it writes nothing and returns false.
    /// </summary>
    public static async ValueTask<bool> TryReplaceAsync(
        AccountWriter writer, EmailWrite[] creations, EmailWrite[] removals)
    {
        EmailWrite[] writes = [.. creations, .. removals];
        var result = await writer.CommitAsync((account, attempt) => creations.All(write => write.Plan(account, null))
            ? TryAsync(writer, account, writes, writes.Length, attempt) : default);
        var isDone = result.Value?.Outcome == ChangeOutcome.Done;
        Array.ForEach(writes, write => write.IsSettled = isDone);
        return isDone;
    }

    /// <summary>Tries all writes in one commit. If they exceed a limit together, it tries each half.</summary>
    /// <param name="total">The number of Emails in the user's whole action.</param>
    public static async ValueTask RunAsync(AccountWriter writer, EmailWrite[] writes, int total)
    {
        if (writes is [] || (await writer.CommitAsync((account, attempt) =>
            TryAsync(writer, account, writes, total, attempt))).Value is not { Outcome: not ChangeOutcome.Done } failed)
        {
            return;
        }

        if (writes is [var only])
        {
            only.Error = failed.Outcome == ChangeOutcome.OverQuota
                ? new("overQuota", "The mailbox is full.") : EmailValues.TooManyKeywords;
            return;
        }

        await RunAsync(writer, writes[..(writes.Length / 2)], total);
        await RunAsync(writer, writes[(writes.Length / 2)..], total);
    }

    private static async ValueTask<Permitted<MailboxChanged>> TryAsync(
        AccountWriter writer, MailAccount account, EmailWrite[] writes, int total, int attempt)
    {
        var stored = writes.Where(static write => write.Staged is null).Select(static write => write.Id);
        var (current, found) = await writer.Call.FindEmailsAsync(account, [.. stored.OfType<BodyId>()]);
        if (current != account)
        {
            return new MailboxChanged(ChangeOutcome.Conflict);
        }

        var planned = Array.FindAll(writes, write => write.Plan(account, found.GetValueOrDefault(write.Id ?? default)));
        var edits = Array.ConvertAll(planned, static write => write.Edit!);
        if (edits is [])
        {
            return await writer.SkipCommitAsync();
        }

        if (edits.Length > 1 && edits.Sum(static e => e.Added.Length + e.Kept.Length + e.Removed.Length) > RowsMax)
        {
            return new MailboxChanged(ChangeOutcome.LimitReached);
        }

        // A change of flags needs its rows to stay. A move also copies the flags that it has read.
        var copiesFlags = edits.Any(static edit => edit is { Source: not null, Added.Length: > 0 });
        var least = copiesFlags && attempt <= StrictAttempts ? WriteImpact.Change : WriteImpact.Removal;
        WriteImpact? impact = edits.All(static edit => edit.Source is null) ? null : least;
        writer.HasOnlyFlags &= edits.All(static edit => edit is { Added: [], Removed: [] });
        var access = writer.Call.Request.Access;
        planned.Select(static write => write.Staged).OfType<IStagedMessage>().ToList().ForEach(access.Staged.Add);
        try
        {
            return await access.EditMessagesAsync(account.Owner, edits, total, writer.ConditionOf(account, impact));
        }
        finally
        {
            access.Staged.Forget();
        }
    }

    /// <summary>Returns whether there is something to write.</summary>
    private bool Plan(MailAccount account, StoredEmail? email)
    {
        (Error, Edit) = plan(account, email);
        Error ??= Edit is { IsAllowed: false }
            ? JmapError.Forbidden("You lack a right on one of the Mailboxes.") : null;
        return Error is null && Edit is not null;
    }
}
