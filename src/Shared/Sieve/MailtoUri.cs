using System.Collections.Immutable;
using MailCluster.Shared.Sieve.Matching;

namespace MailCluster.Shared.Sieve;

/// <summary>The target of a notification (RFC 5436 §2, RFC 6068 §2). Other header fields in it are ignored.</summary>
/// <param name="Subject">One line.</param>
internal sealed record MailtoUri(ImmutableArray<string> To, ImmutableArray<string> Cc, string? Subject, string? Body)
{
    private const string Scheme = "mailto:";

    /// <param name="uri">Raw text.</param>
    /// <returns>Null unless it is a valid mailto URI with a recipient.</returns>
    public static MailtoUri? Parse(string uri)
    {
        if (!uri.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) || !IsEscaped(uri))
        {
            return null;
        }

        var parts = uri[Scheme.Length..].Split('?', 2);
        List<string> to = [], cc = [];
        string? subject = null, body = null;
        var isValid = TryAdd(to, parts[0]);
        foreach (var pair in parts.Length > 1 ? parts[1].Split('&', StringSplitOptions.RemoveEmptyEntries) : [])
        {
            if (pair.Split('=', 2) is not [var name, var value] || !SieveHeader.IsFieldName(Unescape(name)))
            {
                return null;
            }

            switch (RawText.Lower(Unescape(name)))
            {
                case "to":
                    isValid &= TryAdd(to, value);
                    break;
                case "cc":
                    isValid &= TryAdd(cc, value);
                    break;
                case "subject":
                    subject ??= RawText.ToLine(Unescape(value));
                    break;
                case "body":
                    body ??= RawText.ToText(Unescape(value));
                    break;
            }
        }

        return isValid && to.Count + cc.Count > 0
            ? new([.. to.Distinct(StringComparer.OrdinalIgnoreCase)],
                [.. cc.Except(to, StringComparer.OrdinalIgnoreCase)], subject, body)
            : null;
    }

    private static bool IsEscaped(string uri) => !uri.AsSpan().ContainsAnyInRange('\0', ' ')
        && uri.Split('%').Skip(1).All(static rest =>
            rest.Length >= 2 && char.IsAsciiHexDigit(rest[0]) && char.IsAsciiHexDigit(rest[1]));

    private static string Unescape(string raw) => RawText.From(Uri.UnescapeDataString(RawText.ToText(raw)));

    private static bool TryAdd(List<string> addresses, string list)
    {
        foreach (var written in list.Length == 0 ? [] : Unescape(list).Split(','))
        {
            if (SieveAddress.Parse(written) is not { } address)
            {
                return false;
            }

            addresses.Add(address);
        }

        return true;
    }
}
