using System.Net;
using System.Text;

namespace MailCluster.Shared.Wire;

/// <summary>
/// Reads the arguments of Dovecot's XCLIENT in POP3 and ManageSieve. Only ADDR is used. Other fields are ignored, as
/// Dovecot does, because its proxy sends them unasked and its versions add new ones.
/// arguments = field *( SP field ); field = name "=" value
/// </summary>
internal static class XclientFields
{
    public const string Verb = "XCLIENT";

    public static bool IsVerb(ReadOnlySpan<byte> word) => Ascii.EqualsIgnoreCase(word, Verb);

    /// <param name="address">Null if there is no ADDR.</param>
    public static bool TryParse(ReadOnlySpan<byte> arguments, out IPAddress? address)
    {
        address = null;
        var fields = Encoding.Latin1.GetString(arguments).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        foreach (var field in fields)
        {
            if (field.Split('=', 2) is not [[_, ..] name, var value])
            {
                return false;
            }

            if (name.Equals("ADDR", StringComparison.OrdinalIgnoreCase) && !TryParseAddress(value, out address))
            {
                return false;
            }
        }

        return fields.Length > 0;
    }

    /// <summary>IPAddress alone would also read "1" as an address.</summary>
    private static bool TryParseAddress(string text, out IPAddress? address) =>
        IPAddress.TryParse(text, out address) && (text.Contains(':') || address.ToString() == text);
}
