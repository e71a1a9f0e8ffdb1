using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Shared.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp;

/// <summary>The reason why the original sender cannot be recovered from an address.</summary>
public enum SenderRewritingFault
{
    None,

    /// <summary>The address is not an SRS address.</summary>
    NotRewritten,

    /// <summary>The address has an SRS prefix but lacks the required parts.</summary>
    Malformed,

    /// <summary>The hash does not match any of the configured secrets.</summary>
    BadHash,

    /// <summary>The address has expired. Real bounces arrive within days, so later mail is probably spam.</summary>
    TooOld,
}

/// <summary>
/// The Sender Rewriting Scheme (Meng Weng Wong; guarded form by Shevek). A forwarded message keeps its From field, but
/// gets an envelope sender in the forwarding domain so that it passes SPF (RFC 7208). Bounces come back to this
/// server, and the address encodes the original sender:
/// <code>
/// alice@a.test                        forwarded by b.test
/// SRS0=hash=day=a.test=alice@b.test   forwarded by c.test
/// SRS1=hash=b.test==hash=day=a.test=alice@c.test
/// </code>
/// The address names only the first and the last forwarder, however many there are. The hash covers the forwarding
/// domain, so that an address cannot be used under the domain, and the limits, of another tenant.
/// </summary>
/// <param name="secrets">
/// The first secret signs new addresses. All secrets are used to verify, so a secret can be rotated while bounces are
/// still outstanding.
/// </param>
/// <param name="daysMax">The number of days for which an address accepts bounces. It must be less than 1023.</param>
public sealed class SenderRewriting(ImmutableArray<ReadOnlyMemory<byte>> secrets, int daysMax = 21)
{
    /// <summary>
    /// The length that every server must accept (RFC 5321 §4.5.3.1.1). Nearly all accept more, and rewritten addresses
    /// of bulk mail need more.
    /// </summary>
    public const int LocalPartOctetsMax = 64;

    /// <summary>The maximum length of a path without its angle brackets (RFC 5321 §4.5.3.1.3).</summary>
    private const int AddressOctetsMax = 254;

    /// <summary>Six base32 characters hold 30 bits, which makes the hash hard to guess.</summary>
    private const int HashCharacters = 6;

    /// <summary>The day number is written as two base32 characters, so it wraps around at this value.</summary>
    private const int DaysModulus = 1024;

    private const int PrefixLength = 4;
    private const string First = "SRS0";
    private const string Further = "SRS1";

    /// <summary>Base32 (RFC 4648 §6) is used because some servers convert local parts to lower case.</summary>
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

    private readonly ImmutableArray<ReadOnlyMemory<byte>> _secrets = secrets is { IsDefaultOrEmpty: false }
        ? secrets : throw new ArgumentException("At least one SRS secret is required.", nameof(secrets));

    /// <summary>Returns the reverse-path for a forwarded copy.</summary>
    /// <param name="sender">The original sender, in SMTP syntax.</param>
    /// <param name="isOurs">Whether the sender's domain is hosted here. Such a sender is not rewritten.</param>
    /// <param name="forwardedBy">The hosted domain that forwards the message.</param>
    /// <returns>
    /// The rewritten address; empty for the null sender and for a sender without a domain. If it would exceed 254
    /// bytes, the result is a short address in the forwarding domain from which the sender cannot be recovered.
    /// </returns>
    public string Rewrite(string sender, bool isOurs, string forwardedBy, DateTimeOffset now)
    {
        if (isOurs || sender.Length == 0)
        {
            return sender;
        }

        if (!TryParse(sender, out var path) || path.Domain is null)
        {
            // An address without a domain is meaningless to other servers.
            return string.Empty;
        }

        var (prefix, text) = Encode(path.LocalPart, path.Domain, now);
        var local = Signed(prefix, text, forwardedBy);
        var address = TraceHeaders.AddressOf(new(local, forwardedBy));
        return Encoding.UTF8.GetByteCount(address) <= AddressOctetsMax ? address : Anonymous(forwardedBy, now);
    }

    /// <summary>
    /// A short reverse-path for a sender whose rewritten address is too long. It passes SPF and lets the forwarding
    /// domain sign, but a bounce that the next server sends after accepting the message cannot be returned.
    /// </summary>
    internal string Anonymous(string forwardedBy, DateTimeOffset now) =>
        $"{Signed(First, DayText(Day(now)), forwardedBy)}@{forwardedBy}";

    /// <summary>Recovers the address to which a bounce for an SRS address must be sent.</summary>
    /// <param name="address">The bounce's recipient, in SMTP syntax.</param>
    /// <param name="sender">The original sender or, for SRS1, the SRS0 address at the first forwarder.</param>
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

        // Bounces still arrive for the addresses of version 0.6.0, whose hash does not cover the domain.
        var (prefix, signed) = (isFirst ? First : Further, text[(HashCharacters + 1)..]);
        if (!IsOurHash(parts[0], prefix, signed, path.Domain) && !IsOurHash(parts[0], prefix, signed, null))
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

    /// <summary>Whether the local part begins with "SRS0" or "SRS1", followed by "=", "+" or "-".</summary>
    public static bool IsRewritten(string localPart) =>
        localPart.Length > PrefixLength && localPart[PrefixLength] is '=' or '+' or '-'
        && (localPart.StartsWith(First, StringComparison.OrdinalIgnoreCase)
            || localPart.StartsWith(Further, StringComparison.OrdinalIgnoreCase));

    private static (string Prefix, string Text) Encode(string local, string domain, DateTimeOffset now)
    {
        if (IsRewritten(local))
        {
            if (local.StartsWith(First, StringComparison.OrdinalIgnoreCase))
            {
                return (Further, $"{domain}={local[PrefixLength..]}");
            }

            // For SRS1, drop the previous forwarder's hash and keep the part that names the first forwarder.
            if (local[(PrefixLength + 1)..].Split('=', 2) is [_, { Length: > 0 } kept]
                && kept.IndexOf('=', 1) > 0)
            {
                return (Further, kept);
            }
        }

        return (First, $"{DayText(Day(now))}={domain}={local}");
    }

    private string Signed(string prefix, string text, string? domain) =>
        $"{prefix}={Hash(_secrets[0].Span, prefix, text, domain)}={text}";

    private bool IsOurHash(string hash, string prefix, string text, string? domain)
    {
        var given = Encoding.UTF8.GetBytes(hash.ToUpperInvariant());
        var isOurs = false;
        foreach (var secret in _secrets)
        {
            var own = Encoding.UTF8.GetBytes(Hash(secret.Span, prefix, text, domain));
            isOurs |= CryptographicOperations.FixedTimeEquals(own, given);
        }

        return isOurs;
    }

    private static string Hash(ReadOnlySpan<byte> secret, string prefix, string text, string? domain)
    {
        var scope = domain is null ? "" : $"@{DomainName.ToAscii(domain).ToLowerInvariant()} ";
        var octets = HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes($"{scope}{prefix}={text.ToLowerInvariant()}"));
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

        // Tomorrow's date is accepted, because the clock of the node that wrote the address may be ahead.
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
