using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp;

/// <summary>Why an address gives no original sender.</summary>
public enum SenderRewritingFault
{
    None,

    /// <summary>An ordinary address.</summary>
    NotRewritten,

    /// <summary>It begins like a rewritten one and has not its parts.</summary>
    Malformed,

    /// <summary>None of our secrets made it.</summary>
    BadHash,

    /// <summary>Reports come within days; later it is only good for spam.</summary>
    TooOld,
}

/// <summary>
/// Sender Rewriting Scheme (Meng Weng Wong; guarded form by Shevek). A forwarded message keeps its From:, but its
/// reverse-path becomes one of ours, since hosts refuse mail from a host that the sender's domain does not name (SPF,
/// RFC 7208). Reports come back to us, and the address itself says to whom they belong:
/// <code>
/// alice@a.test                        forwarded by b.test
/// SRS0=hash=day=a.test=alice@b.test   forwarded by c.test
/// SRS1=hash=b.test==hash=day=a.test=alice@c.test
/// </code>
/// However many hosts forward, only the first and the last are in it.
/// </summary>
/// <param name="secrets">The first one writes; all of them read, so that it can be changed while mail is away.</param>
/// <param name="daysMax">How long an address is good for reports; less than 1023.</param>
public sealed class SenderRewriting(ImmutableArray<ReadOnlyMemory<byte>> secrets, int daysMax = 21)
{
    /// <summary>
    /// The length that every server must accept (RFC 5321 §4.5.3.1.1). Nearly all accept more, and rewritten addresses
    /// of bulk mail need more.
    /// </summary>
    public const int LocalPartOctetsMax = 64;

    /// <summary>RFC 5321 §4.5.3.1.3, without the angle brackets.</summary>
    private const int AddressOctetsMax = 254;

    /// <summary>30 bits, against guessing.</summary>
    private const int HashCharacters = 6;

    /// <summary>Two characters of base32: days count up to here and begin anew.</summary>
    private const int DaysModulus = 1024;

    private const int PrefixLength = 4;
    private const string First = "SRS0";
    private const string Further = "SRS1";

    /// <summary>Base32 (RFC 4648 §6): on their way some hosts make local parts lower case.</summary>
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

    private readonly ImmutableArray<ReadOnlyMemory<byte>> _secrets = secrets is { IsDefaultOrEmpty: false }
        ? secrets : throw new ArgumentException("At least one SRS secret is required.", nameof(secrets));

    /// <summary>The reverse-path of a forwarded copy.</summary>
    /// <param name="sender">As the wire has it.</param>
    /// <param name="isOurs">The sender's domain is one of ours: we may send for it, and it stays.</param>
    /// <param name="forwardedBy">The domain of ours whose address leads elsewhere.</param>
    /// <returns>
    /// Empty for the null sender and for a sender without a domain. If the rewritten address would exceed 254 bytes, a
    /// short address of ours that does not lead back to the sender.
    /// </returns>
    public string Rewrite(string sender, bool isOurs, string forwardedBy, DateTimeOffset now)
    {
        if (isOurs || sender.Length == 0)
        {
            return sender;
        }

        if (!TryParse(sender, out var path) || path.Domain is null)
        {
            // A name without a domain means nobody outside of its host.
            return string.Empty;
        }

        var local = RewriteLocalPart(path.LocalPart, path.Domain, now);
        var address = TraceHeaders.AddressOf(new(local, forwardedBy));
        return Encoding.UTF8.GetByteCount(address) <= AddressOctetsMax ? address : Anonymous(forwardedBy, now);
    }

    /// <summary>
    /// A short reverse-path for a sender whose rewritten address is too long. It passes SPF and lets the forwarding
    /// domain sign, but a bounce that the next server sends after accepting the message cannot be returned.
    /// </summary>
    internal string Anonymous(string forwardedBy, DateTimeOffset now) =>
        $"{Signed(First, DayText(Day(now)))}@{forwardedBy}";

    /// <summary>To whom a report belongs that came for a rewritten address.</summary>
    /// <param name="address">As the wire has it.</param>
    /// <param name="sender">The original one; or, of SRS1, what the first host that forwarded made of it.</param>
    public SenderRewritingFault Restore(string address, DateTimeOffset now, out string sender)
    {
        sender = string.Empty;
        if (!TryParse(address, out var path) || !IsRewritten(path.LocalPart))
        {
            return SenderRewritingFault.NotRewritten;
        }

        var isFirst = path.LocalPart.StartsWith(First, StringComparison.OrdinalIgnoreCase);
        var text = path.LocalPart[(PrefixLength + 1)..];
        var parts = text.Split('=', isFirst ? 4 : 3);
        if (parts.Length < (isFirst ? 4 : 3) || parts[0].Length != HashCharacters)
        {
            return SenderRewritingFault.Malformed;
        }

        if (!IsOurHash(parts[0], isFirst ? First : Further, text[(HashCharacters + 1)..]))
        {
            return SenderRewritingFault.BadHash;
        }

        if (isFirst && !IsRecent(parts[1], now))
        {
            return SenderRewritingFault.TooOld;
        }

        sender = TraceHeaders.AddressOf(isFirst ? new(parts[3], parts[2]) : new(First + parts[2], parts[1]));
        return SenderRewritingFault.None;
    }

    /// <summary>It looks like an address of this scheme: "SRS0" or "SRS1" and one of "=", "+" and "-".</summary>
    public static bool IsRewritten(string localPart) =>
        localPart.Length > PrefixLength && localPart[PrefixLength] is '=' or '+' or '-'
        && (localPart.StartsWith(First, StringComparison.OrdinalIgnoreCase)
            || localPart.StartsWith(Further, StringComparison.OrdinalIgnoreCase));

    private string RewriteLocalPart(string local, string domain, DateTimeOffset now)
    {
        if (IsRewritten(local))
        {
            if (local.StartsWith(First, StringComparison.OrdinalIgnoreCase))
            {
                return Signed(Further, $"{domain}={local[PrefixLength..]}");
            }

            // The host in the middle is left out: its hash goes, what it kept of the first one stays.
            if (local[(PrefixLength + 1)..].Split('=', 2) is [_, var kept] && kept.IndexOf('=', 1) > 0)
            {
                return Signed(Further, kept);
            }
        }

        return Signed(First, $"{DayText(Day(now))}={domain}={local}");
    }

    private string Signed(string prefix, string text) => $"{prefix}={Hash(_secrets[0].Span, prefix, text)}={text}";

    private bool IsOurHash(string hash, string prefix, string text)
    {
        var given = Encoding.UTF8.GetBytes(hash.ToUpperInvariant());
        var isOurs = false;
        foreach (var secret in _secrets)
        {
            var own = Encoding.UTF8.GetBytes(Hash(secret.Span, prefix, text));
            isOurs |= CryptographicOperations.FixedTimeEquals(own, given);
        }

        return isOurs;
    }

    private static string Hash(ReadOnlySpan<byte> secret, string prefix, string text)
    {
        var octets = HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes($"{prefix}={text.ToLowerInvariant()}"));
        return string.Create(HashCharacters, octets, static (hash, octets) =>
        {
            for (var i = 0; i < hash.Length; i++)
            {
                hash[i] = Alphabet[octets[i] % Alphabet.Length];
            }
        });
    }

    private bool IsRecent(string dayText, DateTimeOffset now)
    {
        if (dayText.Length != 2)
        {
            return false;
        }

        var high = Alphabet.IndexOf(char.ToUpperInvariant(dayText[0]), StringComparison.Ordinal);
        var low = Alphabet.IndexOf(char.ToUpperInvariant(dayText[1]), StringComparison.Ordinal);
        var day = (high * Alphabet.Length) + low;
        var age = (Day(now) - day + DaysModulus) % DaysModulus;

        // By the clock of the node that wrote it, it may be tomorrow already.
        return high >= 0 && low >= 0 && (age <= daysMax || age == DaysModulus - 1);
    }

    private static int Day(DateTimeOffset now) => (int)(now.ToUnixTimeSeconds() / 86_400 % DaysModulus);

    private static string DayText(int day) => $"{Alphabet[day / Alphabet.Length]}{Alphabet[day % Alphabet.Length]}";

    private static bool TryParse(string address, out SmtpPath path)
    {
        var cursor = new AsciiCursor(Encoding.UTF8.GetBytes(address));
        return MailPath.TryParseReverse(ref cursor, out path) && cursor.IsAtEnd;
    }
}
