using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Shared.Text;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using MimeKit.Utils;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>
/// Hands the queued messages of sendmail to a node by SMTP. A message stays until the node has accepted it.
/// Recipients that it refuses are bounced, and kept for a retry by hand.
/// </summary>
internal sealed class QueueRunner(LocalQueue queue, SendmailSettings settings, TextWriter log, TimeProvider time)
{
    /// <summary>Room for the envelope and the added header fields.</summary>
    public const int EnvelopeBytesMax = 1024 * 1024;

    /// <summary>Every server accepts this many recipients (RFC 5321 §4.5.3.1.8).</summary>
    private const int BatchSize = 100;

    private const string Accepted = "250";

    /// <summary>Precedes a recipient in the key of the reply to its bounce. No recipient has this character.</summary>
    private const string Bounced = "\a";

    /// <summary>How long a message that the node defers or refuses is kept.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(30);

    /// <summary>Delivers new messages at once, and retries the others after each interval.</summary>
    public async Task WatchAsync(TimeSpan interval, CancellationToken cancellationToken)
    {
        using var arrived = new SemaphoreSlim(0);
        using var watcher = new FileSystemWatcher(queue.Incoming) { NotifyFilter = NotifyFilters.FileName };
        watcher.Renamed += (_, _) => _ = arrived.CurrentCount == 0 ? arrived.Release() : 0;
        watcher.EnableRaisingEvents = true;
        while (!cancellationToken.IsCancellationRequested)
        {
            _ = await RunAsync(interval, cancellationToken);
            _ = await arrived.WaitAsync(interval, cancellationToken);
        }
    }

    /// <summary>Returns false if the node cannot be reached, or if a message that was tried is still queued.</summary>
    /// <param name="interval">
    /// Skips messages that were tried within this time. Null also retries the refused ones.
    /// </param>
    public async Task<bool> RunAsync(TimeSpan? interval, CancellationToken cancellationToken)
    {
        using var held = queue.TryLock();
        if (held is null)
        {
            Log("Another process is delivering the queue.");
            return false;
        }

        using var client = new LocalClient { CheckCertificateRevocation = false };
        var (now, isEmpty) = (time.GetUtcNow().UtcDateTime, true);
        try
        {
            foreach (var path in Directory.GetFiles(queue.Refused).Concat(Directory.GetFiles(queue.Incoming).Order()))
            {
                isEmpty &= await VisitAsync(client, path, now, interval, cancellationToken);
            }

            await client.DisconnectAsync(quit: true, cancellationToken);
            return isEmpty;
        }
        catch (Exception fault) when (fault is IOException or SocketException or ProtocolException or TimeoutException
            or SmtpCommandException or SslHandshakeException or NotSupportedException or UnauthorizedAccessException)
        {
            Log($"Delivery to {settings.Server} is deferred: {fault.Message}");
            return false;
        }
    }

    private static string OneLine(string text) =>
        string.Concat(text.Take(500).Select(static c => char.IsControl(c) ? ' ' : c));

    /// <summary>Returns false if the file was tried and is still queued.</summary>
    private async Task<bool> VisitAsync(
        LocalClient client, string path, DateTime now, TimeSpan? interval, CancellationToken cancellationToken)
    {
        try
        {
            if (!LocalQueue.IsMessage(path))
            {
                RemoveIfOld(path, TimeSpan.FromDays(1));
            }
            else if (interval is not null && Path.GetDirectoryName(path) == queue.Refused)
            {
                RemoveIfOld(path, Lifetime);
            }
            else if (interval is null || now - queue.TriedAt(path) >= interval)
            {
                return await DeliverAsync(client, path, cancellationToken);
            }

            return true;
        }
        catch (Exception fault) when (fault is FileNotFoundException or UnauthorizedAccessException)
        {
            // A user can remove or replace their own file at any time.
            Log($"{Path.GetFileName(path)} is skipped: {fault.Message}");
            return false;
        }
    }

    private async Task<bool> DeliverAsync(LocalClient client, string path, CancellationToken cancellationToken)
    {
        if (TryRead(path) is not var (message, user))
        {
            return false;
        }

        var (replies, isRetry) = (queue.RepliesOf(path), Path.GetDirectoryName(path) == queue.Refused);
        foreach (var invalid in message.Recipients.Where(static one => !LocalAddresses.IsValid(one)))
        {
            replies[invalid] = "553 5.1.3 The address is not valid";
        }

        // One international address must not make the other copies depend on SMTPUTF8.
        foreach (var batch in message.Recipients.Where(LocalAddresses.IsValid)
            .Where(one => replies.GetValueOrDefault(one) is null or ['4', ..] || (isRetry && replies[one] != Accepted))
            .ToLookup(static one => Ascii.IsValid(one)).SelectMany(static alike => alike.Chunk(BatchSize)))
        {
            await ConnectAsync(client, cancellationToken);
            foreach (var (recipient, reply) in await SendAsync(client, message, user, batch, cancellationToken))
            {
                replies[recipient] = OneLine(reply);
                Log($"{Path.GetFileName(path)}: uid={user} from=<{message.Sender}> to=<{recipient}>: {reply}");
            }

            // A delivered message is removed without a write, so that a full disk does not cause it to be sent again.
            if (!IsDelivered())
            {
                queue.Save(path, replies);
            }
        }

        if (IsDelivered())
        {
            queue.Remove(path);
            return true;
        }

        var isExpired = time.GetUtcNow().UtcDateTime - File.GetLastWriteTimeUtc(path) > Lifetime;
        var failed = message.Recipients.Distinct().Where(one => replies.GetValueOrDefault(Bounced + one) != Accepted
            && replies[one] != Accepted && (isExpired || replies[one] is not ['4', ..]))
            .ToDictionary(static one => one, one => replies[one]);

        // If the status cannot be written, this fails before a bounce is sent that would then be repeated.
        queue.Save(path, replies);
        var bounce = failed.Count == 0 ? null : await BounceAsync(
            client, path, LocalBounce.CandidatesFor(path, message, failed, settings, time.GetUtcNow()), user,
            cancellationToken);
        if (bounce is not null)
        {
            failed.Keys.ToList().ForEach(one => replies[Bounced + one] = bounce);
            queue.Save(path, replies);
        }

        var directory = bounce is ['4', ..] || message.Recipients.Any(one => replies[one] is ['4', ..])
            ? queue.Incoming : queue.Refused;
        var target = Path.Combine(directory, Path.GetFileName(path));
        File.Move(path, target, overwrite: true);
        RemoveIfOld(target, Lifetime);
        return false;

        bool IsDelivered() => message.Recipients.All(one => replies.GetValueOrDefault(one) == Accepted);
    }

    /// <summary>Returns the reply to the accepted bounce, or else a deferral if there was one.</summary>
    private async Task<string> BounceAsync(
        LocalClient client, string path, IEnumerable<LocalMessage> candidates, uint user, CancellationToken stop)
    {
        var result = "";
        foreach (var bounce in candidates)
        {
            await ConnectAsync(client, stop);
            var (to, reply) = (await SendAsync(client, bounce, user, [.. bounce.Recipients], stop)).Single();
            Log($"{Path.GetFileName(path)}: bounce to=<{to}>: {reply}");
            if (reply == Accepted)
            {
                return reply;
            }

            result = result is ['4', ..] ? result : OneLine(reply);
        }

        return result;
    }

    /// <summary>A file that cannot be used must not stop the others.</summary>
    private (LocalMessage, uint)? TryRead(string path)
    {
        try
        {
            var found = LocalQueue.Read(path, settings.MaxMessageSize + EnvelopeBytesMax);
            if (found is null)
            {
                Log($"{Path.GetFileName(path)} is not a queue file, and is removed.");
                queue.Remove(path);
            }

            return found;
        }
        catch (IOException fault)
        {
            Log($"{Path.GetFileName(path)} cannot be read, and stays in the queue: {fault.Message}");
            queue.Save(path, queue.RepliesOf(path));
            RemoveIfOld(path, Lifetime);
            return null;
        }
    }

    private async Task ConnectAsync(LocalClient client, CancellationToken cancellationToken)
    {
        if (!client.IsConnected && HostAndPort.TryParse(settings.Server, out var host, out var port))
        {
            var isLocal = host == "localhost"
                || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));
            await client.ConnectAsync(
                host, port, isLocal ? SecureSocketOptions.None : SecureSocketOptions.StartTls, cancellationToken);

            // With pipelining, a deferred MAIL is followed by 503 for each RCPT, which would look permanent.
            _ = client.Capabilities.Disable(SmtpCapability.Pipelining);
        }
    }

    /// <summary>Returns the reply for each recipient.</summary>
    private async Task<Dictionary<string, string>> SendAsync(
        LocalClient client, LocalMessage message, uint user, string[] recipients, CancellationToken cancellationToken)
    {
        var reply = Accepted;
        var envelope = new LocalEnvelope(message.Sender, recipients);
        try
        {
            var received = $"Received: by {settings.Domain} {SenderReports.SendmailMark} from uid {user});\r\n"
                + $" {DateUtils.FormatDate(time.GetUtcNow())}\r\n";
            using var content = new MemoryStream([.. Encoding.UTF8.GetBytes(received), .. message.Content]);
            using var mime = await MimeMessage.LoadAsync(content, cancellationToken);
            var format = FormatOptions.Default.Clone();
            format.International = !Ascii.IsValid(message.Sender + string.Concat(recipients));
            await client.TransferAsync(format, envelope.RequestFor(mime), cancellationToken);
        }
        catch (SmtpCommandException refusal)
        {
            reply = LocalEnvelope.TextOf(refusal.StatusCode, refusal.Message);
        }
        catch (Exception fault) when (fault is FormatException or NotSupportedException or ArgumentException)
        {
            reply = $"554 The message cannot be sent: {fault.Message}";
        }
        catch (ServiceNotAuthenticatedException refusal)
        {
            reply = $"451 {settings.Server} requires a login or TLS. Set Server to a relay listener: {refusal.Message}";
        }
        catch (Exception fault) when (fault is not OperationCanceledException)
        {
            // One message must not end the service, which would find it again after each restart.
            reply = $"451 The transfer failed: {fault.Message}";
        }

        return recipients.Distinct().ToDictionary(static one => one, one => envelope.RefusalOf(one) ?? reply);
    }

    private void RemoveIfOld(string path, TimeSpan age)
    {
        if (File.Exists(path) && time.GetUtcNow().UtcDateTime - File.GetLastWriteTimeUtc(path) > age)
        {
            Log($"{Path.GetFileName(path)} has expired, and is removed.");
            queue.Remove(path);
        }
    }

    private void Log(string text) => log.WriteLine(OneLine(text));
}
