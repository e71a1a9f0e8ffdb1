using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Notices;

/// <summary>The form of notices between nodes: a line of "kind topics id name" for each.</summary>
internal static class NoticeText
{
    /// <summary>A payload must be shorter than 8000 bytes (PostgreSQL's manual, NOTIFY), with its sender.</summary>
    private const int BytesMax = 7000;

    /// <summary>Returns as few payloads as the notices fit into.</summary>
    public static IEnumerable<string> Write(IEnumerable<Notice> notices)
    {
        var payload = new StringBuilder();
        var bytes = 0;
        foreach (var notice in notices)
        {
            var line = FormattableString.Invariant(
                $"{(int)notice.Kind} {(int)notice.Topics} {notice.Id} {notice.Name}\n");
            var length = Encoding.UTF8.GetByteCount(line);
            if (bytes + length > BytesMax)
            {
                yield return payload.ToString();
                payload.Clear();
                bytes = 0;
            }

            payload.Append(line);
            bytes += length;
        }

        yield return payload.ToString();
    }

    /// <summary>A notice that only a later version knows counts as everything.</summary>
    public static ImmutableArray<Notice> Parse(string payload) =>
        [.. payload.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(ParseLine)];

    private static Notice ParseLine(string line)
    {
        if (line.Split(' ', 4) is [var kindText, var topicsText, var idText, var name]
            && Enum.TryParse<NoticeKind>(kindText, out var kind) && Enum.IsDefined(kind)
            && byte.TryParse(topicsText, CultureInfo.InvariantCulture, out var topics)
            && long.TryParse(idText, CultureInfo.InvariantCulture, out var id))
        {
            return new(kind, id, name, (Topics)topics);
        }

        return Notice.Everything;
    }
}
