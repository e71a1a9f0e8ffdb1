using System.Collections.Immutable;
using System.ComponentModel;
using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

public sealed record WantedFolder(
    [property: Description("Levels are separated by /")] string Name,
    [property: Description("Such as \\Sent (RFC 6154 §2), if no other folder has it")] string? SpecialUse = null,
    [property: Description("Mail programs show it")] bool IsSubscribed = true);

public sealed record WantedFolders(IReadOnlyList<WantedFolder> Folders);

/// <param name="Folders">By their numbers.</param>
public sealed record EndedFolders(IReadOnlyList<int> Folders);

public sealed record FolderImageView(
    int Number, string Name, string? SpecialUse, [property: Description("Of IMAP")] uint UidValidity);

public sealed record FolderViews(IReadOnlyList<FolderImageView> Folders);

/// <summary>Folders that messages of another server are put into.</summary>
internal static class FolderEndpoints
{
    private const int FoldersMax = FolderBook.FoldersMost;

    /// <summary>Somebody else may make folders at the same time.</summary>
    private const int AttemptsMax = 3;

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapPost("/mailboxes/{address}/folders", PrepareAsync).WithTags("Mailboxes").WithName("prepareFolders")
            .WithSummary("Makes the folders that are missing")
            .WithDescription("Those above them are made as well. The answer has all folders of the mailbox.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/mailboxes/{address}/folders/ended", EndAsync).WithTags("Mailboxes").WithName("endUploads")
            .WithSummary("Says that a pass over another server's folders is over")
            .WithDescription(
                "What arrives here from now on gets UIDs far above those of the other server, where more may arrive.")
            .ProducesProblem(StatusCodes.Status404NotFound);
    }

    private static async Task<Results<Ok<FolderViews>, ProblemHttpResult>> PrepareAsync(
        string address, WantedFolders wanted, IDirectoryStore directory, OpenFolders folders,
        CancellationToken cancellationToken)
    {
        if (wanted.Folders.Count > FoldersMax
            || wanted.Folders.FirstOrDefault(static folder => !FolderName.IsValid(folder.Name)) is not null)
        {
            return AdminProblem.Invalid(
                "The list of folders", $"It has at most {FoldersMax}; no name has empty levels, *, % or control characters.");
        }

        if (await MessageEndpoints.FindAsync(address, directory, cancellationToken) is not { } mailbox)
        {
            return AdminProblem.NotFound("mailbox", address);
        }

        try
        {
            for (var attempt = 1; attempt <= AttemptsMax; attempt++)
            {
                if (await folders.ListAsync(mailbox, withCounts: false, cancellationToken) is not { } there)
                {
                    return AdminProblem.NotFound("mailbox", address);
                }

                var missing = Missing(wanted.Folders, there);
                if (missing.IsEmpty)
                {
                    return TypedResults.Ok(new FolderViews(
                        [.. there.Folders.Select(static row => new FolderImageView(
                            row.Id.Value, row.Name, row.SpecialUse, row.UidValidity.Value))]));
                }

                // First, as nobody subscribes to what is there already: who is interrupted here begins again.
                await SubscribeAsync(mailbox, wanted.Folders, missing, folders);
                var changed = await folders.ChangeAsync(mailbox, new MailboxChange.CreateFolders(missing), []);
                if (changed.Outcome == ChangeOutcome.LimitReached)
                {
                    return AdminProblem.Invalid("The list of folders", "The mailbox cannot have so many.");
                }
            }
        }
        catch (AskFailedException)
        {
            // As when it was refused: later.
        }

        return NotNow();
    }

    /// <summary>Those that were there before are as their user wants them.</summary>
    private static async Task SubscribeAsync(
        MailboxId mailbox, IReadOnlyList<WantedFolder> wanted, ImmutableArray<NewFolder> missing, OpenFolders folders)
    {
        var names = missing.Select(static folder => folder.Name).ToHashSet(StringComparer.Ordinal);
        ImmutableArray<string> subscribed =
        [
            .. wanted.Where(static folder => folder.IsSubscribed)
                .Select(static folder => FolderName.Normalize(folder.Name)).Where(names.Contains),
        ];
        if (!subscribed.IsEmpty)
        {
            await folders.ChangeAsync(
                mailbox, new MailboxChange.Subscribe([FolderName.Inbox, .. subscribed], IsSubscribed: true), []);
        }
    }

    private static ImmutableArray<NewFolder> Missing(IReadOnlyList<WantedFolder> wanted, MailboxFolders there)
    {
        var known = there.Folders.Select(static row => FolderName.Normalize(row.Name))
            .ToHashSet(StringComparer.Ordinal);
        var uses = there.Folders.Select(static row => row.SpecialUse).OfType<string>().ToHashSet();
        var missing = ImmutableArray.CreateBuilder<NewFolder>();
        foreach (var folder in wanted)
        {
            var name = FolderName.Normalize(folder.Name);
            foreach (var parent in FolderName.Parents(name).Where(known.Add))
            {
                missing.Add(new NewFolder(parent, null));
            }

            if (known.Add(name))
            {
                missing.Add(new NewFolder(
                    name, SpecialUses.All.Contains(folder.SpecialUse ?? "") && uses.Add(folder.SpecialUse!)
                        ? folder.SpecialUse : null));
            }
        }

        return missing.ToImmutable();
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> EndAsync(
        string address, EndedFolders ended, IDirectoryStore directory, OpenFolders folders,
        CancellationToken cancellationToken)
    {
        if (await MessageEndpoints.FindAsync(address, directory, cancellationToken) is not { } mailbox)
        {
            return AdminProblem.NotFound("mailbox", address);
        }

        try
        {
            foreach (var folder in ended.Folders.Take(FoldersMax))
            {
                var changed = await folders.ChangeAsync(
                    mailbox, new MailboxChange.EndImport(new FolderId(folder)), []);
                if (changed.Outcome == ChangeOutcome.Unavailable)
                {
                    return NotNow();
                }
            }

            return TypedResults.NoContent();
        }
        catch (AskFailedException)
        {
            return NotNow();
        }
    }

    private static ProblemHttpResult NotNow() => AdminProblem.Of(
        StatusCodes.Status503ServiceUnavailable, "The mailbox cannot be changed now", "Try again.");
}
