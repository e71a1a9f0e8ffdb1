using System.Xml;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>An address from a discovery request. It is well-formed and can be written in XML.</summary>
/// <param name="Domain">With A-labels.</param>
internal sealed record ClientAddress(string Address, string Domain)
{
    private const int LengthMax = 320;

    /// <summary>The name to log in with. For an alias, it is the address of its user.</summary>
    public string Login { get; init; } = Address;

    /// <summary>The user's full name, if the client may know it.</summary>
    public string? Name { get; init; }

    public static ClientAddress? Parse(string? text) =>
        text?.Trim() is { Length: <= LengthMax } address && IsXml(address)
        && MailAddressText.TrySplit(address, out _, out var domain, out _)
            ? new(address, DomainName.ToAscii(domain)) : null;

    /// <summary>A client that does not escape "+" in a query has it decoded as a space.</summary>
    public static ClientAddress? FromQuery(string? text) => Parse(text?.Trim().Replace(' ', '+'));

    private static bool IsXml(string text)
    {
        try
        {
            _ = XmlConvert.VerifyXmlChars(text);
            return true;
        }
        catch (XmlException)
        {
            return false;
        }
    }
}
