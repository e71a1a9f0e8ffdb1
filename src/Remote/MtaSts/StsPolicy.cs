using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Policy;

public enum StsMode
{
    /// <summary>The domain no longer uses MTA-STS.</summary>
    None,

    /// <summary>Failures are only counted.</summary>
    Testing,

    Enforce,
}

/// <summary>A domain's MTA-STS policy (RFC 8461 §3.2).</summary>
/// <param name="Exchangers">The allowed MX names, in lower case. A leading "*." matches one label.</param>
public sealed record StsPolicy(StsMode Mode, TimeSpan MaxAge, ImmutableArray<string> Exchangers)
{
    /// <summary>The largest max_age in seconds, about a year (RFC 8461 §3.2). Larger values are capped.</summary>
    internal const int MaxAgeMax = 31_557_600;

    /// <summary>
    /// Far more than any real domain has. Policies are cached for a long time, so their size is limited.
    /// </summary>
    private const int ExchangersMax = 100;

    private const int MaxAgeDigitsMax = 10;
    private const string Blanks = " \t";

    /// <summary>
    /// Parses sts-policy-record = sts-policy-field *WSP *(sts-policy-term sts-policy-field *WSP) [sts-policy-term].
    /// Empty lines and unknown fields are ignored. If a field other than mx is repeated, the first value is used.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<char> text, out StsPolicy? policy)
    {
        policy = null;
        string? version = null;
        StsMode? mode = null;
        int? maxAge = null;
        var exchangers = ImmutableArray.CreateBuilder<string>();

        // Some editors write a byte order mark. Rejecting the policy for it would switch its protection off.
        text = text.TrimStart('\uFEFF');
        foreach (var range in text.Split('\n'))
        {
            var line = text[range];
            line = (line.EndsWith("\r") ? line[..^1] : line).TrimEnd(Blanks);
            if (line.IsEmpty)
            {
                continue;
            }

            var colon = line.IndexOf(':');
            if (colon <= 0)
            {
                return false;
            }

            var value = line[(colon + 1)..].TrimStart(Blanks);
            var isValid = line[..colon] switch
            {
                "version" => (version ??= value.ToString()) == "STSv1",
                "mode" => mode is not null || TryMode(value, out mode),
                "max_age" => maxAge is not null || TryMaxAge(value, out maxAge),
                "mx" => TryAddExchanger(value, exchangers),
                _ => true,
            };
            if (!isValid)
            {
                return false;
            }
        }

        if (version is null || mode is null || maxAge is null || (exchangers.Count == 0 && mode != StsMode.None))
        {
            return false;
        }

        policy = new StsPolicy(mode.Value, TimeSpan.FromSeconds(maxAge.Value), exchangers.ToImmutable());
        return true;
    }

    /// <summary>
    /// Formats the policy so that <see cref="TryParse"/> can read it. Unknown fields are not preserved.
    /// </summary>
    public string ToText() => string.Join('\n', (string[])
    [
        "version: STSv1",
        $"mode: {Mode.ToString().ToLowerInvariant()}",
        string.Create(CultureInfo.InvariantCulture, $"max_age: {(long)MaxAge.TotalSeconds}"),
        .. Exchangers.Select(static name => $"mx: {name}"),
    ]);

    /// <summary>Whether the policy lists the host. A leading "*." matches exactly one label (RFC 8461 §4.1).</summary>
    /// <param name="host">The host name in lower case, with A-labels.</param>
    public bool Names(string host)
    {
        var dot = host.IndexOf('.', StringComparison.Ordinal);
        return Exchangers.Contains(host) || (dot > 0 && Exchangers.Contains("*" + host[dot..]));
    }

    /// <summary>
    /// Extracts the policy id from the TXT records of "_mta-sts.DOMAIN" (RFC 8461 §3.1). Exactly one record must begin
    /// with "v=STSv1;", and its id must have 1 to 32 letters and digits.
    /// </summary>
    /// <returns>Null if the domain announces no valid policy.</returns>
    public static string? IdOf(ImmutableArray<string> texts)
    {
        var records = texts.Where(static text => text.StartsWith("v=STSv1", StringComparison.Ordinal)
            && text.AsSpan(7).TrimStart(Blanks).StartsWith(";")).ToArray();
        if (records is not [var record])
        {
            return null;
        }

        var id = record.Split(';').Skip(1)
            .Select(static field => field.Trim(' ', '\t'))
            .FirstOrDefault(static field => field.StartsWith("id=", StringComparison.Ordinal))?[3..];
        return id is { Length: >= 1 and <= 32 } && id.All(char.IsAsciiLetterOrDigit) ? id : null;
    }

    private static bool TryMode(ReadOnlySpan<char> value, out StsMode? mode)
    {
        mode = value switch
        {
            "enforce" => StsMode.Enforce,
            "testing" => StsMode.Testing,
            "none" => StsMode.None,
            _ => null,
        };
        return mode is not null;
    }

    private static bool TryMaxAge(ReadOnlySpan<char> value, out int? maxAge)
    {
        var isValid = long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            && value.Length <= MaxAgeDigitsMax;
        maxAge = isValid ? (int)Math.Min(seconds, MaxAgeMax) : null;
        return isValid;
    }

    private static bool TryAddExchanger(ReadOnlySpan<char> value, ImmutableArray<string>.Builder exchangers)
    {
        // Names are often copied from a zone file, with the final dot.
        var name = (value.EndsWith('.') ? value[..^1] : value).ToString().ToLowerInvariant();
        if (exchangers.Count == ExchangersMax || !HostName.IsValid(name.StartsWith("*.", StringComparison.Ordinal)
                ? name.AsSpan(2)
                : name))
        {
            return false;
        }

        exchangers.Add(name);
        return true;
    }
}
