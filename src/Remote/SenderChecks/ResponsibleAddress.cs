using System.Text;
using MimeKit;

namespace MailCluster.Remote.SenderChecks;

/// <summary>The Purported Responsible Address, which identifies the most recent sender (RFC 4407 §2).</summary>
/// <param name="Field">The name of the header field that contains the address, in lower case.</param>
/// <param name="Address">The address, which always has a domain.</param>
internal sealed record ResponsibleAddress(string Field, string Address)
{
    /// <returns>Null if the message is ill-formed (step 6).</returns>
    public static ResponsibleAddress? Of(MessageHead head)
    {
        HeaderField[] fields = [.. head.Fields.Where(x => !x.IsBlank)];
        var selected = Resent(fields) ?? One(fields, "sender", out var isSeveral)
            ?? (isSeveral ? null : One(fields, "from", out _));
        return selected is not null && AddressOf(selected) is { } address ? new(selected.Name, address) : null;
    }

    /// <summary>
    /// Steps 1 and 2: returns the first Resent-Sender, or else the first Resent-From. A Resent-From also wins if it
    /// precedes the Resent-Sender with trace fields between them, because it then belongs to a later resend.
    /// </summary>
    private static HeaderField? Resent(HeaderField[] fields)
    {
        var sender = Array.FindIndex(fields, x => x.Name == "resent-sender");
        var from = Array.FindIndex(fields, x => x.Name == "resent-from");
        var isLater = from >= 0 && from < sender
            && fields[from..sender].Any(x => x.Name is "received" or "return-path");
        return sender >= 0 && !isLater ? fields[sender] : from >= 0 ? fields[from] : null;
    }

    /// <summary>Steps 3 and 4: returns the field only if it occurs exactly once.</summary>
    private static HeaderField? One(HeaderField[] fields, string name, out bool isSeveral)
    {
        HeaderField[] named = [.. fields.Where(x => x.Name == name)];
        isSeveral = named.Length > 1;
        return named.Length == 1 ? named[0] : null;
    }

    /// <summary>Step 5: the field must contain exactly one mailbox, with a domain.</summary>
    private static string? AddressOf(HeaderField field) =>
        InternetAddressList.TryParse(Encoding.Latin1.GetBytes(field.Value), out var list) && list.Count == 1
        && list[0] is MailboxAddress { Address: var address } && address.IndexOf('@') is > 0 and var at
        && at < address.Length - 1 ? address : null;
}
