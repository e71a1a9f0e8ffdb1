using System.Buffers;
using System.Text;
using MailCluster.Remote.Origin;

namespace MailCluster.Remote.SenderChecks;

/// <summary>Writes the Authentication-Results field (RFC 8601 §2.2), with one result per line.</summary>
internal static class ResultsField
{
    /// <summary>The length that RFC 5322 §2.1.1 recommends. A long value can exceed it, but never 998.</summary>
    private const int LineMax = 78;

    /// <summary>Longer values are truncated. A reverse-path has at most 256 bytes, and a domain 253.</summary>
    private const int ValueMax = 320;

    /// <summary>The characters that need no quotes: a token (RFC 2045 §5.1) and "@" (pvalue, RFC 8601 §2.2).</summary>
    private static readonly SearchValues<char> Plain = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`{|}~@");

    public static string NameOf(OriginMethod method) =>
        method == OriginMethod.SenderId ? "sender-id" : method.ToString().ToLowerInvariant();

    public static string NameOf(OriginResult result) => result.ToString().ToLowerInvariant();

    /// <returns>The whole field with its CRLF, in US-ASCII.</returns>
    public static byte[] Write(string authservId, IReadOnlyCollection<OriginVerdict> verdicts)
    {
        var text = new StringBuilder("Authentication-Results: ").Append(Value(authservId));
        if (verdicts.Count == 0)
        {
            text.Append("; none");
        }

        foreach (var verdict in verdicts)
        {
            text.Append(";\r\n\t");
            var length = text.Length;
            text.Append(NameOf(verdict.Method)).Append('=').Append(NameOf(verdict.Code));
            if (verdict.Reason.Length > 0 && verdict.Code != OriginResult.Pass)
            {
                Append(text, ref length, "reason=" + Quoted(verdict.Reason));
            }

            foreach (var (name, value) in verdict.Properties)
            {
                Append(text, ref length, $"{name}={Value(value)}");
            }
        }

        return Encoding.ASCII.GetBytes(text.Append("\r\n").ToString());
    }

    private static void Append(StringBuilder text, ref int lineStart, string part)
    {
        var isFull = text.Length - lineStart + part.Length + 1 >= LineMax;
        text.Append(isFull ? "\r\n\t " : " ");
        lineStart = isFull ? text.Length : lineStart;
        text.Append(part);
    }

    private static string Value(string value) =>
        value.Length is > 0 and <= ValueMax && !value.AsSpan().ContainsAnyExcept(Plain) && value.AsSpan().Count('@') < 2
            ? value : Quoted(value);

    /// <summary>
    /// Quotes a value so that it cannot end the string or the field. Unprintable characters become "?".
    /// </summary>
    private static string Quoted(string value)
    {
        var text = new StringBuilder("\"");
        foreach (var character in value.AsSpan(0, Math.Min(value.Length, ValueMax)))
        {
            if (character is '"' or '\\')
            {
                text.Append('\\');
            }

            text.Append(character is >= ' ' and <= '~' ? character : '?');
        }

        return text.Append('"').ToString();
    }
}
