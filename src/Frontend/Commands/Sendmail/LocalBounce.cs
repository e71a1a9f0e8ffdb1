using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>Writes the bounce for recipients that the node has not accepted (RFC 3464).</summary>
internal static partial class LocalBounce
{
    [GeneratedRegex(@"\A([45][0-9][0-9]) (?:([45]\.[0-9]+\.[0-9]+) )?(.*)")]
    private static partial Regex Reply { get; }

    /// <summary>
    /// Returns the bounces to try in turn until the node accepts one: for the sender, for root and for the postmaster.
    /// The second round leaves out the message's body, which may be what the node refuses.
    /// </summary>
    /// <param name="failed">The reply for each recipient.</param>
    public static IEnumerable<LocalMessage> CandidatesFor(
        string path, LocalMessage message, Dictionary<string, string> failed, SendmailSettings settings,
        DateTimeOffset now)
    {
        // A machine's bare name would be accepted as a remote domain, and the bounce would be lost there.
        string[] readers =
            [message.Sender, .. new LocalAddresses(settings).Resolve("root"), $"postmaster@{settings.Domain}"];
        ImmutableArray<ReportedRecipient> recipients =
            [.. failed.Select(static one => new ReportedRecipient(one.Key, ReportedAction.Failed, Read(one.Value), 0))];
        return
            from isWhole in (bool[])[true, false]
            from to in readers.Where(static one => LocalAddresses.IsValid(one) && one.Split('@')[^1].Contains('.'))
                .Append("postmaster").Distinct()
            let about = new ReportedMessage(
                settings.Domain, Path.GetFileName(path), to, File.GetLastWriteTimeUtc(path), message.Content, isWhole)
            {
                Return = ReturnedPart.Full,
            }
            let text = DeliveryReport.Write(about, recipients, new(Random.Shared.NextInt64()), now).Octets

            // The first line is the Return-Path, which the node adds again.
            select new LocalMessage("", [to], text[(Array.IndexOf(text, (byte)'\n') + 1)..]);
    }

    private static RemoteReply Read(string reply) => Reply.Match(reply) is { Success: true, Groups: var parts }
        ? new(int.Parse(parts[1].Value, CultureInfo.InvariantCulture),
            parts[2].Success ? parts[2].Value : $"{reply[0]}.0.0", parts[3].Value)
        : new(0, "5.0.0", reply);
}
