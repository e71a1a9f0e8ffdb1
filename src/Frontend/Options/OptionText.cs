using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Options;

/// <summary>Parses and formats configuration values.</summary>
internal static class OptionText
{
    private static readonly string[] DurationFormats = [@"hh\:mm\:ss", @"hh\:mm\:ss\.FFFFFFF", @"d\.hh\:mm\:ss"];

    /// <summary>Accepts hh:mm:ss, d.hh:mm:ss, or "30s". Refuses "5", which could be seconds or days.</summary>
    public static bool TryDuration(string text, out TimeSpan value) =>
        TimeSpan.TryParseExact(text, DurationFormats, CultureInfo.InvariantCulture, out value)
        || Quantity.TryParseDuration(text, out value);

    public static string Write(TimeSpan value) => value.ToString("c", CultureInfo.InvariantCulture);

    public static string Write(long value) => value.ToString(CultureInfo.InvariantCulture);

    public static string Write<T>(ImmutableArray<T> values) =>
        values.IsEmpty ? "[]" : $"[{string.Join(", ", values.Select(value => $"\"{value}\""))}]";

    /// <summary>Parses "127.0.0.1:2525,[::1]:2525". Port 0 is allowed and lets the system pick a port.</summary>
    public static bool TryEndpoints(string text, out ImmutableArray<IPEndPoint> value)
    {
        var endpoints = ImmutableArray.CreateBuilder<IPEndPoint>();
        foreach (var part in text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!TryEndpoint(part, out var endpoint) || endpoints.Contains(endpoint))
            {
                value = [];
                return false;
            }

            endpoints.Add(endpoint);
        }

        value = endpoints.ToImmutable();
        return true;
    }

    public static string Write(ImmutableArray<IPEndPoint> value) => string.Join(',', value);

    /// <summary>
    /// Parses a CIDR range or a single address. Host bits must be zero, so that a typo is not accepted as a range.
    /// </summary>
    public static bool TryNetwork(string text, out IPNetwork value)
    {
        if (IPNetwork.TryParse(text, out value))
        {
            return IPAddress.TryParse(text.AsSpan(0, text.IndexOf('/', StringComparison.Ordinal)), out var prefix)
                && prefix.Equals(value.BaseAddress);
        }

        if (!text.Contains('/') && IPAddress.TryParse(text, out var address))
        {
            value = new IPNetwork(address, address.GetAddressBytes().Length * 8);
            return true;
        }

        return false;
    }

    private static bool TryEndpoint(string text, out IPEndPoint endpoint)
    {
        endpoint = new IPEndPoint(IPAddress.None, 0);
        var colon = text.LastIndexOf(':');
        if (colon <= 0)
        {
            return false;
        }

        var host = text.AsSpan(0, colon);
        var bracketed = host is ['[', .., ']'];
        if (host.Contains(':') != bracketed
            || !IPAddress.TryParse(bracketed ? host[1..^1] : host, out var address)
            || !ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            return false;
        }

        endpoint = new IPEndPoint(address, port);
        return true;
    }
}
