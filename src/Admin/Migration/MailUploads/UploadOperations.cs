using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Intake;
using MailCluster.Storage.Stores.Access;
using Microsoft.AspNetCore.WebUtilities;

namespace MailCluster.Admin.Migration.MailUploads;

/// <summary>
/// Stores messages from another server in a mailbox, in order and each exactly once. Uploads ignore quotas, so only the
/// host may make them.
/// </summary>
internal sealed class UploadOperations(
    CallerDirectory lookup, MessageUpload upload, IResourceShortage resources, AuditLog auditLog)
{
    /// <exception cref="InvalidDataException">The content is not multipart.</exception>
    public Task<Outcome<UploadAnswer>> UploadAsync(
        Caller caller, string address, MultipartReader parts, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancellationToken)
        .RunAsync<UploadAnswer>(async account =>
        {
            if (resources.Reason is { } shortage)
            {
                return new Refusal(RefusalKind.Unavailable, "The node is not accepting messages", shortage);
            }

            using var slot = upload.TryEnter();
            if (slot is null)
            {
                return new Refusal(
                    RefusalKind.Busy, "Too many uploads", $"{MessageUpload.UploadsMax} are running; try again.");
            }

            // Each message has a commit of its own, so the entry is committed first.
            using var audit = caller.Audit("mailbox.upload", account);
            await auditLog.RecordAsync(audit, cancellationToken);
            return new UploadAnswer(await upload.RunAsync(account.Id.Mailbox, parts, cancellationToken));
        });

    public async Task<Outcome<MessageKeys>> FindKnownAsync(
        Caller caller, string address, MessageKeys asked, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (asked.Keys.Count > MessageUpload.MessagesMax)
        {
            return Refusal.Invalid("The list of keys", $"Send at most {MessageUpload.MessagesMax} keys.");
        }

        // No stored key has a control character, and PostgreSQL rejects text with NUL.
        string[] keys = [.. asked.Keys.Where(static key => !key.Any(char.IsControl))];
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("mailbox", address);
        }

        return new MessageKeys(await upload.FindKnownAsync(account.Id.Mailbox, keys, cancellationToken));
    }
}
