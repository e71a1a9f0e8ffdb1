using System.Globalization;
using System.Text;
using MailCluster.Actors.Accounts.ImportedHashes;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Accounts.Foreign;

/// <summary>
/// A password as another server exports it: "{SCHEME}value" with Dovecot's names and encodings (".HEX", ".B64"), or the
/// bare "$6$…" of crypt(3).
/// </summary>
public abstract record ForeignPassword
{
    /// <summary>The maximum length of an exported value, in UTF-16 code units.</summary>
    public const int LengthMax = 1024;

    private ForeignPassword()
    {
    }

    /// <summary>{PLAIN}: the password itself.</summary>
    public sealed record Clear(string Password) : ForeignPassword;

    /// <summary>{SCRAM-SHA-256}: the same credentials that this server stores.</summary>
    public sealed record Keys(ScramKeys Value) : ForeignPassword;

    public sealed record Hash(ForeignHash Value) : ForeignPassword;

    /// <summary>
    /// Returns whether the text starts like a hash. Other text may be a plaintext password, and a "{PLAIN}" prefix
    /// always marks one.
    /// </summary>
    public static bool LooksLikeHash(string text) =>
        TrySplit(text, out _, out _) || HashSchemes.OfCrypt(text) is not null;

    /// <summary>
    /// Parses an exported password. On failure, returns null and an error message for the administrator, which never
    /// includes the value.
    /// </summary>
    public static ForeignPassword? Parse(string text, out string fault)
    {
        fault = "";
        if (text.Length > LengthMax)
        {
            fault = string.Create(CultureInfo.InvariantCulture, $"the hash exceeds {LengthMax} characters");
            return null;
        }

        if (!TrySplit(text, out var scheme, out var value))
        {
            scheme = HashSchemes.OfCrypt(text) ?? "";
            value = text;
            if (scheme.Length == 0)
            {
                fault = $"the hash has no {{SCHEME}} prefix and no known crypt(3) prefix. {HashSchemes.Taken}";
                return null;
            }
        }

        var dot = scheme.IndexOf('.', StringComparison.Ordinal);
        var encoding = dot < 0 ? "" : scheme[(dot + 1)..];
        var name = dot < 0 ? scheme : scheme[..dot];
        if (!HashSchemes.IsKnown(name) || encoding is not ("" or "HEX" or "B64" or "BASE64"))
        {
            fault = $"{{{scheme}}} is not supported. {HashSchemes.Taken}";
            return null;
        }

        var password = Read(name, encoding, value, $"{{{scheme}}}{value}");
        if (password is null)
        {
            fault = $"the value after {{{scheme}}} is not valid for that scheme{HashSchemes.BoundOf(name)}";
        }

        return password;
    }

    private static ForeignPassword? Read(string name, string encoding, string value, string text)
    {
        if (HashSchemes.IsClear(name))
        {
            var clear = encoding.Length == 0 ? value
                : HashSchemes.Decode(value, encoding) is { } octets ? Encoding.UTF8.GetString(octets) : "";
            return PasswordText.TryPrepare(clear, out _) ? new Clear(clear) : null;
        }

        if (name == HashSchemes.Scram)
        {
            return ScramKeysText.Parse(value) is { } keys ? new Keys(keys) : null;
        }

        return HashSchemes.Make(name, encoding, value, text) is { } hash ? new Hash(hash) : null;
    }

    private static bool TrySplit(string text, out string scheme, out string value)
    {
        var end = text.StartsWith('{') ? text.IndexOf('}', StringComparison.Ordinal) : -1;
        var isScheme = end > 1 && text.AsSpan(1, end - 1).IndexOfAnyExcept(HashSchemes.NameCharacters) < 0;
        scheme = isScheme ? text[1..end].ToUpperInvariant() : "";
        value = isScheme ? text[(end + 1)..] : text;
        return isScheme;
    }
}
