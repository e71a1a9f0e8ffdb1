using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp.Client;

/// <summary>The ESMTP extensions that the outbound client uses.</summary>
[Flags]
public enum HostExtensions
{
    None = 0,

    /// <summary>RFC 2920.</summary>
    Pipelining = 1,

    /// <summary>RFC 6152.</summary>
    EightBitMime = 2,

    /// <summary>RFC 3030 §2.</summary>
    Chunking = 4,

    /// <summary>RFC 3030 §3.</summary>
    BinaryMime = 8,

    /// <summary>RFC 1870.</summary>
    Size = 16,

    /// <summary>RFC 3207.</summary>
    StartTls = 32,

    /// <summary>RFC 3461.</summary>
    Dsn = 64,

    /// <summary>RFC 6531.</summary>
    SmtpUtf8 = 128,

    /// <summary>RFC 8689.</summary>
    RequireTls = 256,
}

/// <summary>The capabilities that a remote server announced in its reply to EHLO or HELO.</summary>
/// <param name="Name">The server's host name, which is the first word of the reply; empty if it is missing.</param>
/// <param name="OctetsMax">The SIZE limit in bytes; null if the server announced none.</param>
/// <param name="Mechanisms">The AUTH mechanisms (RFC 4954 §3), in upper case.</param>
public sealed record HostAbilities(
    string Name, HostExtensions Extensions, long? OctetsMax, ImmutableArray<string> Mechanisms)
{
    /// <summary>The maximum number of AUTH mechanisms kept per server. Any further ones are ignored.</summary>
    private const int MechanismsMax = 32;

    private const int NameOctetsMax = 255;

    private static readonly (string Keyword, HostExtensions Extension)[] Keywords =
    [
        ("PIPELINING", HostExtensions.Pipelining),
        ("8BITMIME", HostExtensions.EightBitMime),
        ("CHUNKING", HostExtensions.Chunking),
        ("BINARYMIME", HostExtensions.BinaryMime),
        ("SIZE", HostExtensions.Size),
        ("STARTTLS", HostExtensions.StartTls),
        ("DSN", HostExtensions.Dsn),
        ("SMTPUTF8", HostExtensions.SmtpUtf8),
        ("REQUIRETLS", HostExtensions.RequireTls),
    ];

    public bool Offers(HostExtensions extension) => (Extensions & extension) == extension;

    /// <param name="reply">A 2yz reply to EHLO or HELO. A reply to HELO lists no extensions.</param>
    public static HostAbilities Of(in ReplyView reply, bool isExtended)
    {
        var rest = reply.Octets;
        ReplyView.TryNextLine(ref rest, out var first);
        var name = Encoding.UTF8.GetString(WordOf(ref first));
        var extensions = HostExtensions.None;
        long? octetsMax = null;
        var mechanisms = ImmutableArray.CreateBuilder<string>();
        while (isExtended && ReplyView.TryNextLine(ref rest, out var line))
        {
            var keyword = WordOf(ref line);
            foreach (var known in Keywords)
            {
                extensions |= Ascii.EqualsIgnoreCase(keyword, known.Keyword) ? known.Extension : HostExtensions.None;
            }

            if (Ascii.EqualsIgnoreCase(keyword, "SIZE"u8))
            {
                octetsMax = SizeOf(line);
            }
            else if (IsAuth(ref keyword))
            {
                AddMechanism(mechanisms, keyword);
                while (!line.IsEmpty)
                {
                    AddMechanism(mechanisms, WordOf(ref line));
                }
            }
        }

        return new HostAbilities(name, extensions, octetsMax, mechanisms.ToImmutable());
    }

    /// <summary>0 means that there is no fixed limit (RFC 1870 §3).</summary>
    private static long? SizeOf(ReadOnlySpan<byte> line)
    {
        var word = WordOf(ref line);
        return Utf8Parser.TryParse(word, out long size, out var length) && length == word.Length && size > 0
            ? size
            : null;
    }

    /// <summary>
    /// Matches "AUTH" and the "AUTH=LOGIN" form that predates RFC 2554. On a match, the keyword is replaced with the
    /// text after the "=".
    /// </summary>
    private static bool IsAuth(ref ReadOnlySpan<byte> keyword)
    {
        if (keyword.Length < 4 || !Ascii.EqualsIgnoreCase(keyword[..4], "AUTH"u8)
            || (keyword.Length > 4 && keyword[4] != (byte)'='))
        {
            return false;
        }

        keyword = keyword.Length > 5 ? keyword[5..] : default;
        return true;
    }

    private static void AddMechanism(ImmutableArray<string>.Builder mechanisms, ReadOnlySpan<byte> word)
    {
        if (word.IsEmpty || mechanisms.Count == MechanismsMax || !AsciiSets.IsAll(word, AsciiSets.SaslMechanism))
        {
            return;
        }

        var name = Encoding.ASCII.GetString(word).ToUpperInvariant();
        if (!mechanisms.Contains(name))
        {
            mechanisms.Add(name);
        }
    }

    private static ReadOnlySpan<byte> WordOf(ref ReadOnlySpan<byte> line)
    {
        line = line.TrimStart((byte)' ');
        var length = line.IndexOf((byte)' ');
        var word = length < 0 ? line : line[..length];
        line = line[word.Length..];
        return word.Length > NameOctetsMax ? word[..NameOctetsMax] : word;
    }
}
