using System.Globalization;

namespace MailCluster.Conformance;

/// <summary>An endpoint written as host:port, with an IPv6 address in brackets.</summary>
internal sealed record TargetEndpoint(string Host, int Port)
{
    public static TargetEndpoint? Parse(string text)
    {
        var colon = text.LastIndexOf(':');
        if (colon < 1
            || !ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            || port == 0)
        {
            return null;
        }

        var host = text[..colon];
        var isBracketed = host.StartsWith('[') && host.EndsWith(']');
        return host.Contains(':', StringComparison.Ordinal) && !isBracketed
            ? null
            : new TargetEndpoint(isBracketed ? host[1..^1] : host, port);
    }

    public override string ToString() =>
        Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}
