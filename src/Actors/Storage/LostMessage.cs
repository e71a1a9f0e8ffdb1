using System.Text;
using MailCluster.Shared;
using static System.FormattableString;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Writes the notice that readers get instead of a message whose body is lost. Many clients give up on a whole folder
/// at the first error. The notice is never stored or cached. Clients keep it, so call
/// <see cref="SealedBodies.RecordNoticeAsync"/> before you send it under a message's id.
/// </summary>
internal static class LostMessage
{
    private const int HeaderOctets = 8 * 1024;
    private const int QuotedOctetsMax = 200;

    private static readonly string[] Quoted = ["From:", "To:", "Date:", "Subject:"];

    /// <summary>Returns a message in US-ASCII with CRLF line ends.</summary>
    /// <exception cref="StoreUnavailableException">The database cannot be read.</exception>
    public static async ValueTask<byte[]> NoticeAsync(IBodyStore bodies, BodyId body, DateTimeOffset arrived)
    {
        string[] lines =
        [
            "From: Mail system <MAILER-DAEMON@lost.invalid>",
            "Subject: This message is lost",
            Invariant($"Date: {arrived.UtcDateTime:ddd, d MMM yyyy HH:mm:ss} +0000"),
            Invariant($"X-MailCluster-Lost: {body.Value:X}"),
            "",
            "The content of this message is lost: the mail server can no longer read it.",
            "Ask your administrator whether a backup has it.",
            "If the message is repaired, it appears again by itself.",
            "You can delete this notice.",
            "",
            .. await QuoteHeaderAsync(bodies, body),
        ];
        return Encoding.ASCII.GetBytes(string.Join("\r\n", lines) + "\r\n");
    }

    /// <summary>The header of a lost object is still readable, but that in a lost pack is not.</summary>
    private static async ValueTask<IEnumerable<string>> QuoteHeaderAsync(IBodyStore bodies, BodyId body)
    {
        try
        {
            var octets = new byte[HeaderOctets];
            var count = await bodies.ReadAsync(body, 0, octets, CancellationToken.None);
            return Encoding.ASCII.GetString(octets, 0, count).Split('\n')
                .TakeWhile(static line => line is not ("" or "\r"))
                .Where(static line => Quoted.Any(name => line.StartsWith(name, StringComparison.OrdinalIgnoreCase)))
                .Select(static line => "> " + string.Concat(line.Where(static c => c >= ' ').Take(QuotedOctetsMax)));
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyLost())
        {
            return [];
        }
    }
}
