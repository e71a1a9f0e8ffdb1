using System.Collections.Immutable;
using System.ComponentModel;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

public sealed record RemovedMessageView(
    [property: Description("As the 250 and Received: named it")] string Message,
    long Octets,
    DateTimeOffset Received,
    DateTimeOffset Removed);

public sealed record RemovedUserView(string Address, DateTimeOffset Removed, long Number);

public sealed record RestoredView([property: Description("Messages on their way into the mailbox")] long Restored);

public sealed record WantedMessages(
    [property: Description("Only those removed since then; absent: all that are left")] DateTimeOffset? Since = null,
    [property: Description("Only these, by the id of the 250; absent: all")] IReadOnlyList<string>? Messages = null);

/// <summary>What was removed and is still there (Quota.KeepRemovedMessages, Quota.KeepRemovedUsers).</summary>
internal static class RemovedEndpoints
{
    private const int PerCommit = 100;

    private const string Tag = "Removed";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/mailboxes/{address}/removed", ListAsync).WithTags(Tag).WithName("listRemovedMessages")
            .WithSummary("Messages that were removed from a mailbox and can be brought back")
            .WithDescription("In the order in which they had come. No quota counts them.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/mailboxes/{address}/removed/restore", RestoreAsync).WithTags(Tag)
            .WithName("restoreMessages").WithSummary("Brings removed messages back")
            .WithDescription(
                "They come as new messages, so that mail programs fetch them again, and count against the quota again; a "
                    + "full mailbox takes them all the same.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapGet("/domains/{domain}/removed-users", ListUsersAsync).WithTags(Tag).WithName("listRemovedUsers")
            .WithSummary("Users who were removed and can be brought back, the latest first")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/users/{address}/restore", RestoreUserAsync).WithTags(Tag).WithName("restoreUser")
            .WithSummary("Brings a removed user back, with password and mailbox")
            .ProducesProblem(StatusCodes.Status404NotFound).ProducesProblem(StatusCodes.Status409Conflict);
    }

    private static async Task<Results<Ok<Page<RemovedMessageView>>, ProblemHttpResult>> ListAsync(
        string address, [AsParameters] PageRequest page, IDirectoryStore directory, IRemovedStore removed,
        CancellationToken cancellationToken)
    {
        var after = 0L;
        if (page.Fault is { } fault)
        {
            return fault;
        }

        if (page.After is { } text && !long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out after))
        {
            return AdminProblem.Invalid("\"after\"", "It is the \"next\" of the page before.");
        }

        if (await FindAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("mailbox", address);
        }

        var rows = await removed.ListMessagesAsync(
            account.Id.Mailbox, new MessageNumber(after), page.Asked, cancellationToken);
        return TypedResults.Ok(page.Of(
            rows,
            row => new RemovedMessageView(Text(row.Body), row.Octets, row.Received, row.Removed),
            row => row.Number.Value.ToString(CultureInfo.InvariantCulture)));
    }

    private static async Task<Results<Ok<RestoredView>, ProblemHttpResult>> RestoreAsync(
        string address, WantedMessages wanted, IDirectoryStore directory, MessageRestorer restorer,
        CancellationToken cancellationToken)
    {
        if (await FindAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("mailbox", address);
        }

        HashSet<string>? ids = wanted.Messages is null ? null : new(wanted.Messages, StringComparer.OrdinalIgnoreCase);
        var since = wanted.Since ?? DateTimeOffset.MinValue;
        var restored = 0L;
        var after = default(MessageNumber);
        ImmutableArray<RemovedMessage> rows;
        do
        {
            rows = await restorer.Removed.ListMessagesAsync(account.Id.Mailbox, after, PerCommit, cancellationToken);
            ImmutableArray<RemovedMessage> chosen =
                [.. rows.Where(row => row.Removed >= since && ids?.Contains(Text(row.Body)) != false)];
            restored += await restorer.RestoreAsync(account, chosen);
            after = rows.IsEmpty ? after : rows[^1].Number;
        }
        while (rows.Length == PerCommit);
        return restored == 0 && ids is not null
            ? AdminProblem.NotFound("removed message", string.Join(", ", ids))
            : TypedResults.Ok(new RestoredView(restored));
    }

    private static async Task<Results<Ok<Page<RemovedUserView>>, ProblemHttpResult>> ListUsersAsync(
        string domain, IDirectoryStore directory, IRemovedStore removed, CancellationToken cancellationToken)
    {
        if (await directory.FindDomainAsync(domain, cancellationToken) is not { } found)
        {
            return AdminProblem.NotFound("domain", domain);
        }

        var rows = await removed.ListAccountsAsync(found.Name, AdminEndpoints.PageSizeMax, cancellationToken);
        return TypedResults.Ok(new Page<RemovedUserView>(
            [.. rows.Select(row => new RemovedUserView(row.Address, row.Removed, row.Id.Value))], null));
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> RestoreUserAsync(
        string address, IDirectoryStore directory, IRemovedStore removed, CancellationToken cancellationToken)
    {
        if (!MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
            || await directory.FindDomainAsync(domain, cancellationToken) is not { } found)
        {
            return AdminProblem.NotFound("removed user", address);
        }

        var change = await removed.RestoreAccountAsync(localPart, found.Name, cancellationToken);
        return change switch
        {
            DirectoryChange.Done => TypedResults.NoContent(),
            DirectoryChange.AlreadyExists => AdminProblem.Of(
                StatusCodes.Status409Conflict, "The address is taken",
                $"A user or an alias is called {address} by now: remove that first."),
            DirectoryChange.Conflict => AdminProblem.Of(
                StatusCodes.Status409Conflict, "The tenant is full", "It has as many users as it may have."),
            _ => AdminProblem.NotFound("removed user", address),
        };
    }

    private static async ValueTask<AccountRecord?> FindAsync(
        string address, IDirectoryStore directory, CancellationToken cancellationToken) =>
        MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
            ? await directory.FindAccountAsync(localPart, domain, cancellationToken)
            : null;

    private static string Text(BodyId body) => body.Value.ToString("X", CultureInfo.InvariantCulture);
}

/// <summary>
/// Brings removed messages back the way that mail comes: through the spool, so that their mailbox's home gives each a
/// new number (I4), whichever node was asked. A mark in the same commit sees to it that none comes twice (I2).
/// </summary>
internal sealed class MessageRestorer(
    IRemovedStore removed, ISpoolStore spool, ICommitter committer, Spool delivery, TimeProvider time)
{
    public IRemovedStore Removed => removed;

    /// <summary>How many are on their way; others were brought back before.</summary>
    /// <exception cref="StoreUnavailableException">The store takes no writes now; what was begun is finished by asking
    /// again.</exception>
    public async Task<int> RestoreAsync(AccountRecord account, ImmutableArray<RemovedMessage> messages)
    {
        if (messages.IsEmpty)
        {
            return 0;
        }

        var restored = messages.Length;
        if (!await TryCommitAsync(account, messages))
        {
            // One of them is back already, after an answer that was lost.
            restored = 0;
            foreach (var message in messages)
            {
                restored += await TryCommitAsync(account, [message]) ? 1 : 0;
            }
        }

        await removed.ForgetMessagesAsync(
            account.Id.Mailbox, [.. messages.Select(message => message.Number)], CancellationToken.None);
        delivery.Wake([account.Id.Mailbox]);
        return restored;
    }

    private async Task<bool> TryCommitAsync(AccountRecord account, ImmutableArray<RemovedMessage> messages)
    {
        var unit = new CommitUnit(1);
        unit.Contribute(committer, null, [.. messages.SelectMany(message => Operations(account, message))]);
        return await unit.Completion switch
        {
            CommitOutcome.Committed => true,
            CommitOutcome.Refused => false,
            var outcome => throw new StoreUnavailableException($"The store does not take writes now: {outcome}."),
        };
    }

    private StoreOperation[] Operations(AccountRecord account, RemovedMessage message)
    {
        var mailbox = account.Id.Mailbox;
        var isBinary = message.Traits.HasFlag(MessageTraits.Binary);
        return
        [
            new StoreOperation.RecordImport(
                mailbox, string.Create(CultureInfo.InvariantCulture, $"removed {message.Number.Value}")),
            new StoreOperation.InsertSpool(new SpoolRow(
                spool.NextId(), mailbox, message.Body, message.Octets, message.WireOctets,
                new SpoolEnvelope(
                    "", account.Address, isBinary ? SmtpBodyKind.BinaryMime : SmtpBodyKind.EightBitMime,
                    message.Traits.HasFlag(MessageTraits.Utf8Header), null),
                time.GetUtcNow(), 0, DateTimeOffset.UnixEpoch, null, message.Traits)),
        ];
    }
}
