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

        var planned = Array.FindAll(writes, write => write.Plan(account, found));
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
        WriteImpact? impact = edits.All(static edit => edit.Source is null) ? null
            : attempt <= StrictAttempts && edits.Any(static edit => edit.Added.Length > 0) ? WriteImpact.Change
            : WriteImpact.Removal;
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
    private bool Plan(MailAccount account, IReadOnlyDictionary<BodyId, StoredEmail> found)
    {
        (Error, Edit) = plan(account, id is { } body ? found.GetValueOrDefault(body) : null);
        Error ??= Edit is { IsAllowed: false }
            ? JmapError.Forbidden("You lack a right on one of the Mailboxes.") : null;
        return Error is null && Edit is not null;
    }
}
