using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Mvc;

namespace MailCluster.Admin.Migration.ImportPasses;

/// <summary>The routes of <see cref="PassOperations"/> and <see cref="PassLookups"/>.</summary>
internal static class PassEndpoints
{
    /// <summary>This is enough for the UIDs of a million messages.</summary>
    private const long RequestOctetsMax = 40 * 1024 * 1024;

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Mailboxes");
        api.MapGet("/mailboxes/{address}/pass/folders",
                (string address, Caller caller, PassOperations passes, CancellationToken cancel) =>
                    passes.ListFoldersAsync(caller, address, cancel).OkAsync())
            .Describe("listPassFolders", "Lists the folders of a mailbox for an import", 404);
        api.MapGet("/mailboxes/{address}/pass/marks",
                (string address, string? after, Caller caller, PassOperations passes, CancellationToken cancel) =>
                    passes.ListMarksAsync(caller, address, after, cancel).OkAsync())
            .Describe("listPassMarks", "Lists what earlier passes of an import have uploaded", 404);
        api.MapGet("/mailboxes/{address}/pass/messages",
                (string address, long? after, Caller caller, PassLookups lookups, CancellationToken cancel) =>
                    lookups.ListMessagesAsync(caller, address, after ?? 0, cancel).OkAsync())
            .Describe("listPassMessages", "Lists the messages that an import need not upload", 404);
        api.MapGet("/mailboxes/{address}/pass/digests",
                (string address, string? numbers, Caller caller, PassLookups lookups, CancellationToken cancel) =>
                    lookups.DigestAsync(caller, address, numbers, cancel).OkAsync())
            .Describe("listPassDigests", "Computes the digests by which an import recognizes messages", 404)
            .WithDescription($"Give at most {PassLookups.ItemsMax} numbers, separated by commas.");
        api.MapGet("/mailboxes/{address}/pass/owners",
                (string address, string? keys, Caller caller, PassLookups lookups, CancellationToken cancel) =>
                    lookups.FindOwnersAsync(caller, address, keys, cancel).OkAsync())
            .Describe("listPassOwners", "Lists the other mailboxes that a source was imported into", 404)
            .WithDescription($"Give at most {PassLookups.ItemsMax} keys of marks, separated by commas.");
        api.MapGet("/mailboxes/{address}/pass/metadata",
                (string address, Caller caller, PassLookups lookups, CancellationToken cancel) =>
                    lookups.ListMetadataAsync(caller, address, cancel).OkAsync())
            .Describe("listPassMetadata", "Lists the IMAP metadata of a mailbox for an import", 404);
        api.MapPost("/mailboxes/{address}/pass/changes",
                (string address, PassChanges changes, Caller caller, PassOperations passes, CancellationToken cancel) =>
                    passes.ChangeAsync(caller, address, changes, cancel).OkAsync())
            .Describe("applyPassChanges", "Applies changes that were made on another server", 404, 409)
            .WithDescription(
                $"Each list has at most {PassOperations.ChangesMax} entries. A message whose MODSEQ differs from the "
                + "given one is left alone. Deletions are refused once the user's move is finished.")
            .WithMetadata(new RequestSizeLimitAttribute(RequestOctetsMax));
        api.MapPost("/mailboxes/{address}/pass/corrections",
                (string address, PassCorrections all, Caller caller, PassOperations passes, CancellationToken cancel) =>
                    passes.CorrectAsync(caller, address, all, cancel).OkAsync())
            .Describe("applyPassCorrections", "Corrects dates, unique-ids and special uses during a move", 404, 409)
            .WithDescription($"Give at most {PassOperations.ChangesMax} messages. The user must be moving or held.")
            .WithMetadata(new RequestSizeLimitAttribute(RequestOctetsMax));
        api.MapPost("/mailboxes/{address}/pass/uids",
                (string address, SourceUids uids, Caller caller, PassOperations passes, CancellationToken cancel) =>
                    passes.KeepUidsAsync(caller, address, uids, cancel).OkAsync())
            .Describe("keepSourceUids", "Gives a folder the UIDVALIDITY and the UIDs of another server", 404)
            .WithDescription(
                "Call it before the upload. The folder's own mail gets UIDs above those of the other server. Nothing "
                + "is renumbered in a folder that a client has opened.")
            .WithMetadata(new RequestSizeLimitAttribute(RequestOctetsMax));
    }
}
