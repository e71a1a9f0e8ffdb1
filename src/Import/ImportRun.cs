using System.Globalization;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Passes;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Import;

/// <summary>
/// Sends a source's messages to a node in order, in batches. Messages that the node cannot accept yet are retried after
/// a delay. Each message has an idempotency key, so none is stored twice.
/// </summary>
/// <param name="sourceId">See <see cref="MessageNote.Source"/>.</param>
internal sealed class ImportRun(
    IImportTarget node, TimeProvider time, ImportReport report, ListedFolder folder, string sourceId)
{
    /// <summary>
    /// A batch is sent when it reaches this many bytes, enough to make the cost of a commit negligible.
    /// </summary>
    public const long BatchOctets = 2 * 1024 * 1024;

    private static readonly TimeSpan WaitMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    /// <summary>How long to retry without any progress. This is long enough for a node to restart.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly List<SourceMessage> _batch = [];
    private readonly List<MovedMessage> _moves = [];
    private long _octets;
    private bool _mayBeThere;

    private int Target => folder.Target!.Number;

    private uint UidValidity => folder.KeepsUids ? folder.Source.UidValidity : 0;

    /// <param name="arrivals">See <see cref="FolderDifferences.Arrivals"/>.</param>
    /// <param name="progress">Receives the progress so far, in the units of the source's total.</param>
    /// <exception cref="CommandException">The node refuses, or does not answer for a minute.</exception>
    public async Task RunAsync(
        IReadOnlyList<(SourceMessage Message, Mark? Moved)> arrivals, Action<long> progress,
        CancellationToken cancellationToken)
    {
        var messages = await folder.Source.WithUniqueIdsAsync(
            [.. arrivals.Select(static arrival => arrival.Message)], cancellationToken);

        // Moves and uploads alternate, because UIDs can only be kept in ascending order.
        foreach (var (message, moved) in messages.Zip(arrivals.Select(static arrival => arrival.Moved)))
        {
            if (moved is not null)
            {
                await SendAllAsync(folder.Source, cancellationToken);
                _moves.Add(MoveOf(message, moved));
                continue;
            }

            await MoveAllAsync(cancellationToken);
            _batch.Add(message);
            _octets += message.Octets;
            if (_batch.Count == MessageUpload.MessagesMax || _octets >= BatchOctets)
            {
                await SendAllAsync(folder.Source, cancellationToken);
                progress(message.Progress);
            }
        }

        await MoveAllAsync(cancellationToken);
        await SendAllAsync(folder.Source, cancellationToken);

        // An empty batch releases the last messages that were fetched.
        await folder.Source.FetchAsync([], cancellationToken);
    }

    /// <summary>Performs a dry run: reads the messages and counts them without sending anything.</summary>
    public static void Count(IMessageSource source, IEnumerable<SourceMessage> messages, ImportReport report)
    {
        foreach (var message in messages)
        {
            if (source.IsRemote)
            {
                Add(report, message, message.Octets);
            }
            else if (TryOpen(message, report) is { } opened)
            {
                opened.Content.Dispose();
                Add(report, message, opened.Octets);
            }
        }
    }

    private static void Add(ImportReport report, SourceMessage message, long octets)
    {
        report.Imported++;
        report.Octets += octets;
        report.WithoutUniqueId += message.LacksUniqueId ? 1 : 0;
        report.WithoutFlags += message.LosesFlags ? 1 : 0;
    }

    private async Task SendAllAsync(IMessageSource source, CancellationToken cancellationToken)
    {
        var wait = WaitMin;
        var since = time.GetTimestamp();
        _mayBeThere = false;
        while (_batch.Count > 0)
        {
            var before = _batch.Count;
            CommandException? failure = null;
            try
            {
                await SendAsync(source, cancellationToken);
            }
            catch (CommandException temporary) when (temporary.MayPass)
            {
                failure = temporary;
                _mayBeThere = true;
            }

            if (_batch.Count < before)
            {
                wait = WaitMin;
                since = time.GetTimestamp();
                continue;
            }

            if (time.GetElapsedTime(since) > Timeout)
            {
                throw new CommandException(
                    failure?.Code ?? ExitCode.NoNode,
                    $"{failure?.Message ?? "The node is not accepting messages at the moment."}{Environment.NewLine}"
                        + "Run the import again later; it resumes where it stopped.");
            }

            await Task.Delay(wait, time, cancellationToken);
            wait = wait * 2 < WaitMax ? wait * 2 : WaitMax;
        }

        _octets = 0;
    }

    private async Task MoveAllAsync(CancellationToken cancellationToken)
    {
        report.Moved += await node.MoveAsync(_moves, cancellationToken);
        _moves.Clear();
    }

    private MovedMessage MoveOf(SourceMessage message, Mark moved) => new(
        FolderDifferences.FlagsFor(moved.Here!, message),
        new ChangedMark(message.Key, NoteOf(message, moved.Note!.Identity, moved.Note.IsBorrowed), moved.Key), Target,
        UidValidity, UidValidity == 0 ? 0 : message.Uid, message.Origin.UniqueId);

    private string NoteOf(SourceMessage message, string? identity, bool isBorrowed = false) => new MessageNote(
        sourceId, Target, MessageNote.FlagsOf(message), MessageNote.HintOf(folder.Source, message), identity)
    {
        IsUnnumbered = folder.Folder.IsInbox && message is { Uid: 0, Origin.UniqueId: null },
        IsBorrowed = isBorrowed,
    }.ToString();

    private async Task SendAsync(IMessageSource source, CancellationToken cancellationToken)
    {
        await source.FetchAsync(_batch, cancellationToken);
        using var content = new MultipartContent("mixed", $"mailcluster-{RandomNumberGenerator.GetHexString(32)}");
        List<(SourceMessage Message, long Octets)> sent = [];
        foreach (var message in _batch)
        {
            if (TryOpen(message, report) is { } opened)
            {
                content.Add(PartOf(message, opened.Content));
                sent.Add((message, opened.Octets));
            }
        }

        _batch.Clear();
        _batch.AddRange(sent.Select(one => one.Message));
        if (sent.Count == 0)
        {
            return;
        }

        var answer = await node.UploadAsync(content, sent.Sum(one => one.Octets), cancellationToken);
        for (var index = 0; index < answer.Results.Count; index++)
        {
            Take(sent[index].Message, sent[index].Octets, answer.Results[index]);
        }
    }

    private void Take(SourceMessage message, long octets, UploadResult result)
    {
        switch (result.Outcome)
        {
            case UploadOutcome.Stored:
            case UploadOutcome.AlreadyThere when _mayBeThere:
                Add(report, message, octets);
                report.WithoutFlags += result.Reason is not null && !message.LosesFlags ? 1 : 0;
                break;
            case UploadOutcome.AlreadyThere:
                report.AlreadyThere++;
                break;
            case UploadOutcome.Refused when (folder.Source.IsRemote || report.ReplacesTakenIds)
                && message.Origin.UniqueId is not null:
                // The id may be taken. It does not identify the message here, so the message is sent without it.
                _batch[_batch.IndexOf(message)] =
                    message with { Origin = message.Origin with { UniqueId = null }, LacksUniqueId = true };
                return;
            case UploadOutcome.Refused:
                report.Skip(message.Name, result.Reason ?? "The node refused the message.");
                break;
            default:
                // The message stays in the batch and is retried.
                return;
        }

        _batch.Remove(message);
    }

    /// <summary>Returns null if the message cannot be opened. It is then skipped, and the report says why.</summary>
    private static OpenedMessage? TryOpen(SourceMessage message, ImportReport report)
    {
        try
        {
            return message.Open();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or SourceFault)
        {
            report.Skip(message.Name, fault.Message);
            return null;
        }
    }

    private StreamContent PartOf(SourceMessage message, Stream content)
    {
        var part = new StreamContent(content);
        part.Headers.ContentType = new MediaTypeHeaderValue("message/rfc822");
        part.Headers.Add(UploadHeaders.IdempotencyKey, message.Key);
        part.Headers.Add(
            UploadHeaders.InternalDate, message.Origin.InternalDate.ToString("O", CultureInfo.InvariantCulture));
        if (message.Origin.UniqueId is { } uniqueId)
        {
            part.Headers.TryAddWithoutValidation(UploadHeaders.UniqueId, uniqueId);
        }

        if (message.Origin.Flags != MessageAttributes.None)
        {
            part.Headers.Add(UploadHeaders.Flags, UploadHeaders.Write(message.Origin.Flags));
        }

        part.Headers.Add(UploadHeaders.SourceNote, NoteOf(message, folder.Source.IdentityOf(message)));

        // Without a folder, the node stores the message like a new delivery, which is faster in a cluster.
        if (!folder.Folder.IsInbox || folder.Source.HasUidsOrKeywords)
        {
            part.Headers.Add(UploadHeaders.Folder, Text(Target));
            part.Headers.Add(UploadHeaders.UidValidity, Text(UidValidity));
            part.Headers.Add(UploadHeaders.Uid, Text(UidValidity == 0 ? 0 : message.Uid));
            part.Headers.Add(UploadHeaders.Keywords, string.Join(' ', message.Keywords));
        }

        return part;
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
