using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Storage;
using MailCluster.Messages.Reports;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Mime;
using MimeKit;

namespace MailCluster.Messages;

/// <summary>
/// The earlier mail to which a bounce or an answer refers. Many servers do not follow RFC 3464 and quote the returned
/// header as text, so the whole body is searched.
/// </summary>
/// <param name="AnsweredIds">The Message-IDs in In-Reply-To, and the last ones in References.</param>
/// <param name="QuotedIds">The values of the first Message-ID fields in the body.</param>
/// <param name="Domains">The domains of the addresses in the body.</param>
/// <param name="Addresses">The first addresses in X-Failed-Recipients and in the body.</param>
internal sealed partial record QuotedMail(
    string[] AnsweredIds, string[] QuotedIds, string[] Domains, string[] Addresses)
{
    /// <summary>Only this much is read. Some bounces have long HTML and images before the returned header.</summary>
    public const int OctetsMax = 256 * 1024;

    private const int IdsMax = 10;
    private const int DomainsMax = 100;
    private const int PartsMax = 20;

    /// <summary>This also limits how many guesses a forged bounce has.</summary>
    private const int AddressesMax = 10;

    /// <summary>
    /// This also matches the end of Original-Message-ID (RFC 8098 §3.2.5), and a field name in an HTML element.
    /// </summary>
    [GeneratedRegex(
        @"(?i)Message-ID:(?:</\w{1,10}>)?\s{0,80}(<[^<>]{1,998}>|[^\s<>]{1,998})", RegexOptions.CultureInvariant)]
    private static partial Regex IdField { get; }

    [GeneratedRegex(@"<[^<>]{1,998}>|[^\s<>,]+")]
    private static partial Regex Id { get; }

    [GeneratedRegex(@"@([\w.-]{1,253})")]
    private static partial Regex Domain { get; }

    /// <summary>A match starts at the "@" and looks back, so text without addresses is skipped quickly.</summary>
    [GeneratedRegex(@"@(?<=(\w[\w.+'&=-]{0,63})@)[\w.-]{1,253}")]
    private static partial Regex Address { get; }

    public static async ValueTask<QuotedMail> ReadAsync(IBodyStore bodies, byte[] beginning)
    {
        var length = (uint)beginning.Length;
        var message = default(FolderMessage) with { Octets = length, WireOctets = length };
        try
        {
            var tree = await MimeTree.ReadAsync(new(bodies, message, beginning)).ConfigureAwait(false);
            var header = tree.Message.Headers;
            var answered = Id.Matches($"{header[HeaderId.References]} {header[HeaderId.InReplyTo]}")
                .Select(static id => id.Value).Where(IsMessageId);
            var body = $"{header["X-Failed-Recipients"]}\n{BodyOf(tree, beginning)}";
            var quoted = IdField.Matches(body).Select(static one => one.Groups[1].Value).Where(IsMessageId)
                .Select(MessageIdText.FromInput);
            var domains = Domain.Matches(body).Select(static one => one.Groups[1].Value.TrimEnd('.'));
            var addresses = Address.Matches(body).Select(static one => one.Groups[1].Value + one.Value.TrimEnd('.'));
            return new(
                [.. answered.TakeLast(IdsMax).Select(MessageIdText.FromInput)],
                [.. quoted.Distinct().Take(IdsMax)],
                [.. domains.Distinct().Take(DomainsMax)],
                [.. addresses.Distinct().Take(AddressesMax)]);
        }
        catch (Exception e) when (JunkFeatures.IsDueToMalformedMail(e))
        {
            return new([], [], [], []);
        }
    }

    /// <summary>A bare word is a comment or a server's own queue id.</summary>
    private static bool IsMessageId(string value) => value.AsSpan().ContainsAny('<', '@');

    /// <summary>Returns the decoded text of the parts that have a transfer encoding, and then the raw body.</summary>
    private static string BodyOf(MimeTree tree, byte[] octets)
    {
        var text = new StringBuilder();
        foreach (var part in tree.Message.BodyParts.Take(PartsMax))
        {
            var header = tree.HeaderOf(part);
            if (header.Encoding is ContentEncoding.Base64 or ContentEncoding.QuotedPrintable
                && header.Type.ToUpperInvariant() is "TEXT" or "MESSAGE")
            {
                text.AppendLine(Encoding.UTF8.GetString(ReportMessage.Decode(tree, part, octets)));
            }
        }

        if (HeaderSection.Length(octets) is >= 0 and var start)
        {
            text.Append(Encoding.UTF8.GetString(octets.AsSpan(start)));
        }

        // A bounce in HTML escapes the brackets of a Message-ID.
        return text.Replace("&lt;", "<").Replace("&gt;", ">").ToString();
    }
}
