using System.Globalization;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Uploads;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Import;

/// <summary>
/// Sends a source's messages to a node in order, in batches. Messages that the node cannot accept yet are retried after
/// a delay. Each message has an idempotency key, so none is stored twice.
/// </summary>
/// <param name="folder">
/// The destination folder's number, or null to store messages in the inbox like new deliveries.
/// </param>
internal sealed class ImportRun(AdminClient client, TimeProvider time, ImportReport report, int? folder = null)
{
    /// <summary>
    /// A batch is sent when it reaches this many bytes, enough to make the cost of a commit negligible.
    /// </summary>
    private const long BatchOctets = 2 * 1024 * 1024;

    private static readonly TimeSpan WaitMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    /// <summary>How long to retry without any progress. This is long enough for a node to restart.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly List<SourceMessage> _batch = [];
    private long _octets;
    private bool _mayBeThere;

    // Earlier runs imported a prefix of the source, so asking stops at the first all-new batch.
    private bool _asksWhatIsKnown = true;

    private string Path => $"mailboxes/{AdminClient.Escape(report.Mailbox)}/messages";

    /// <param name="progress">Receives the progress so far, in the units of the source's total.</param>
    /// <exception cref="CommandException">The node refuses, or does not answer for a minute.</exception>
    public async Task RunAsync(IMessageSource source, Action<long> progress, CancellationToken cancellationToken)
    {
        foreach (var message in source.Read())
        {
            if (message.IsLeftOut)
            {
                report.LeftOut++;
                continue;
            }

            _batch.Add(message);
            _octets += message.Octets;
            if (_batch.Count == MessageUpload.MessagesMax || _octets >= BatchOctets)
            {
                await SendAllAsync(source, cancellationToken);
                progress(message.Progress);
            }
        }

        await SendAllAsync(source, cancellationToken);
        progress(source.Total);
    }

    /// <summary>Performs a dry run: reads the source and counts its messages without sending anything.</summary>
    public static void Count(IMessageSource source, ImportReport report)
    {
        foreach (var message in source.Read())
        {
            if (message.IsLeftOut)
            {
                report.LeftOut++;
            }
            else if (source.IsRemote)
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
        var isEarlierKnown = false;
        _mayBeThere = false;
        while (_batch.Count > 0)
        {
            var before = _batch.Count;
            CommandException? failure = null;
            try
            {
                if (_asksWhatIsKnown)
                {
                    await DropKnownAsync(cancellationToken);
                }

                if (!isEarlierKnown)
                {
                    await DropEarlierAsync(cancellationToken);
                    isEarlierKnown = true;
                }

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

    /// <summary>
    /// Drops messages that the node already has. This only saves bandwidth; the node checks keys too.
    /// </summary>
    private async Task DropKnownAsync(CancellationToken cancellationToken)
    {
        var known = await FindKnownAsync([.. _batch.Select(message => message.Key)], cancellationToken);
        report.AlreadyThere += _batch.RemoveAll(message => known.Contains(message.Key));
        _asksWhatIsKnown = known.Count > 0;
    }

    /// <summary>
    /// Drops messages that an earlier version imported under other keys, which only the importer knows.
    /// </summary>
    private async Task DropEarlierAsync(CancellationToken cancellationToken)
    {
        HashSet<string> known = [];
        foreach (var keys in _batch.SelectMany(message => message.EarlierKeys).Distinct()
            .Chunk(MessageUpload.MessagesMax))
        {
            known.UnionWith(await FindKnownAsync(keys, cancellationToken));
        }

        report.AlreadyThere += _batch.RemoveAll(message => message.EarlierKeys.Any(known.Contains));
    }

    private async Task<IReadOnlyList<string>> FindKnownAsync(string[] keys, CancellationToken cancellationToken)
    {
        var answer = await client.PostAsync(
            $"{Path}/known", new MessageKeys(keys), UploadJson.Default.MessageKeys, UploadJson.Default.MessageKeys,
            cancellationToken);
        return answer.Keys;
    }

    private async Task SendAsync(IMessageSource source, CancellationToken cancellationToken)
    {
        await source.FetchAsync(_batch, cancellationToken);
        using var content = new MultipartContent("mixed", $"mailcluster-{RandomNumberGenerator.GetHexString(32)}");
        List<(SourceMessage Message, long Octets)> sent = [];
        foreach (var message in _batch)
        {
            if (TryOpen(message, report) is { } opened)
            {
                content.Add(PartOf(message, source.UidValidity, opened.Content));
                sent.Add((message, opened.Octets));
            }
        }

        _batch.Clear();
        _batch.AddRange(sent.Select(one => one.Message));
        if (sent.Count == 0)
        {
            return;
        }

        var answer = await client.PostAsync(
            Path, content, sent.Sum(one => one.Octets), UploadJson.Default.UploadAnswer, cancellationToken);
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

    private StreamContent PartOf(SourceMessage message, uint uidValidity, Stream content)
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

        if (folder is { } number)
        {
            part.Headers.Add(UploadHeaders.Folder, Text(number));
            part.Headers.Add(UploadHeaders.UidValidity, Text(uidValidity));
            part.Headers.Add(UploadHeaders.Uid, Text(uidValidity == 0 ? 0 : message.Uid));
            part.Headers.Add(UploadHeaders.Keywords, string.Join(' ', message.Keywords));
        }

        return part;
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
