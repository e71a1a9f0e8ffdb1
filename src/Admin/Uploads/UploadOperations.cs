using Microsoft.AspNetCore.WebUtilities;

namespace MailCluster.Frontend.Admin;

/// <summary>Stores messages from another server in a mailbox, in order and each exactly once.</summary>
internal sealed class UploadOperations(CallerDirectory lookup, MessageUpload upload, IResourceShortage resources)
{
    /// <exception cref="InvalidDataException">The content is not multipart.</exception>
    public async Task<Outcome<UploadAnswer>> UploadAsync(
        Caller caller, string address, MultipartReader parts, CancellationToken cancellationToken)
    {
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("mailbox", address);
        }

        if (resources.Why is { } shortage)
        {
            return new Refusal(RefusalKind.Unavailable, "The node is not accepting messages", shortage);
        }

        using var slot = upload.TryEnter();
        return slot is null
            ? new Refusal(RefusalKind.Busy, "Too many uploads", $"{MessageUpload.UploadsMax} are running; try again.")
            : new UploadAnswer(await upload.RunAsync(account.Id.Mailbox, parts, cancellationToken));
    }

    public async Task<Outcome<MessageKeys>> FindKnownAsync(
        Caller caller, string address, MessageKeys asked, CancellationToken cancellationToken)
    {
        if (asked.Keys.Count > MessageUpload.MessagesMax)
        {
            return Refusal.Invalid("The list of keys", $"Send at most {MessageUpload.MessagesMax} keys.");
        }

        // No stored key has a control character, and PostgreSQL rejects text with NUL.
        string[] keys = [.. asked.Keys.Where(static key => !key.Any(char.IsControl))];
        return await lookup.FindUserAsync(caller, address, cancellationToken) is { } account
            ? new MessageKeys(await upload.FindKnownAsync(account.Id.Mailbox, keys, cancellationToken))
            : Refusal.NotFound("mailbox", address);
    }
}
