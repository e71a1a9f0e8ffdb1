using System.Buffers;

namespace MailCluster.Remote.Dns;

/// <summary>Checks the syntax of DNS names.</summary>
internal static class HostName
{
    /// <summary>The limit of RFC 1035 §2.3.4, less the first length byte and the root label.</summary>
    private const int LengthMax = 253;

    private const int LabelLengthMax = 63;

    /// <summary>The underscore is allowed for names such as "_mta-sts" (RFC 8552).</summary>
    private static readonly SearchValues<char> Allowed =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789-_");

    /// <summary>A label can hold any byte (RFC 2181 §11). SPF and DKIM use the printable ones.</summary>
    private static readonly SearchValues<char> Printable =
        SearchValues.Create([.. Enumerable.Range(' ', '~' - ' ' + 1).Select(static code => (char)code)]);

    /// <param name="name">A name in lower case, with A-labels and without a trailing dot.</param>
    public static bool IsValid(ReadOnlySpan<char> name) => HasLabelsOf(name, Allowed);

    /// <summary>Whether the name can be looked up in DNS. It need not be a host name.</summary>
    /// <inheritdoc cref="IsValid"/>
    public static bool CanBeQueried(ReadOnlySpan<char> name) => HasLabelsOf(name, Printable);

    private static bool HasLabelsOf(ReadOnlySpan<char> name, SearchValues<char> characters)
    {
        if (name.Length is 0 or > LengthMax)
        {
            return false;
        }

        foreach (var range in name.Split('.'))
        {
            var label = name[range];
            if (label.Length is 0 or > LabelLengthMax || label.ContainsAnyExcept(characters))
            {
                return false;
            }
        }

        return true;
    }
}
