using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Jmap.Changes;

/// <summary>Plans, commits and reports a new Email in the same way for Email/set, /import and /copy.</summary>
internal static class EmailCreation
{
    /// <param name="message">If it is null, the properties are only checked.</param>
    public static EmailPlan Plan(
        JmapCall call, MailAccount account, JsonFields fields, PutMessage? message, IEnumerable<string> defaultKeywords)
    {
        var values = EmailValues.Read(fields, call.Request, account, defaultKeywords);
        var receivedAt = fields.UtcDate("receivedAt")?.ToUnixTimeMilliseconds();
        var error = fields.CheckProperties() ?? values.OverLimit;
        if (message is null)
        {
            return new(error, Edit: null);
        }

        var dated = message with { InternalDate = receivedAt ?? message.InternalDate };
        return new(error, values.Add(dated));
    }

    /// <summary>Commits the writes, and reports each result to <paramref name="creations"/>.</summary>
    /// <param name="removals">They join the commit, unless a creation fails.</param>
    public static async ValueTask CommitAsync(
        AccountWriter writer, Creations creations, EmailWrite[] writes, EmailWrite[] removals)
    {
        var isCommitted = false;
        if (removals.Length > 0 && !creations.HasFailures)
        {
            isCommitted = await EmailWrite.TryReplaceAsync(writer, writes, removals);
        }

        if (!isCommitted)
        {
            await EmailWrite.RunAsync(writer, writes, writes.Length);
        }

        if (writes is [] || writer.Failure is not null)
        {
            return;
        }

        // The index assigns the threads, so the new Emails are read back.
        var account = await writer.OpenAsync();
        var ids = writes.Where(static write => write.Error is null).Select(static write => write.Id!.Value);
        var (_, stored) = await writer.Call.FindEmailsAsync(account, [.. ids]);
        foreach (var write in writes)
        {
            if (write is { Error: null, Edit.Message: var message })
            {
                creations.Report(write.Key, Describe(message, stored.GetValueOrDefault(message.Body)));
            }
            else
            {
                creations.Report(write.Key, write.Error);
            }
        }
    }

    /// <param name="stored">
    /// Null if the user may add to the folder without reading it. Such a user must not learn the real thread.
    /// </param>
    private static JsonObject Describe(PutMessage message, StoredEmail? stored) => new()
    {
        ["id"] = Ids.Of(message.Body),
        ["blobId"] = BlobIds.OfMessage(message.Body),
        ["threadId"] = Ids.Format('T', stored?.Thread ?? message.Body.Value),
        ["size"] = message.WireOctets,
    };
}
