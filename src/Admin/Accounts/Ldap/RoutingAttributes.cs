using System.Collections.Immutable;
using MailCluster.Remote.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>The attributes by which other mail servers redirect or restrict mail.</summary>
internal static class RoutingAttributes
{
    public const string Target = "targetAddress";

    private const string Forwards = "The mail is not forwarded. Use \"user forward\" or a local alias.";
    private const string Restricts =
        "The address accepts mail from every sender, unless \"group set --writers\" restricts it.";

    /// <summary>Those of Exchange, and of OpenLDAP's misc.schema, qmail.schema and similar ones.</summary>
    private static readonly Dictionary<string, string> Consequences = new()
    {
        ["altRecipient"] = Forwards,
        ["msExchGenericForwardingAddress"] = Forwards,
        ["deliverAndRedirect"] = Forwards,
        ["msExchRequireAuthToSendTo"] = Restricts,
        ["authOrig"] = Restricts,
        ["unauthOrig"] = Restricts,
        ["dLMemSubmitPerms"] = Restricts,
        ["dLMemRejectPerms"] = Restricts,
        ["msExchEnableModeration"] = "The mail is delivered without approval.",
        ["delivContLength"] = "Only the host's size limit applies.",
        ["mailRoutingAddress"] = Forwards,
        ["mailForwardingAddress"] = Forwards,
        ["maildrop"] = Forwards,
        ["mailHost"] = "The mail is delivered here.",
        ["rfc822MailMember"] = "These members get no mail.",
        ["mgrpRFC822MailMember"] = "These members get no mail.",
        [Target] = "The mail is not forwarded, because only an SMTP address of a user or a contact is copied.",
    };

    public static IEnumerable<string> Names => Consequences.Keys;

    /// <summary>Lists those that are in effect. One that is FALSE or names the entry itself changes nothing.</summary>
    public static ImmutableArray<string> In(LdapEntry entry, IEnumerable<string> ownAddresses) =>
    [
        .. Names.Where(name => entry.Attributes.ContainsKey(name) && entry.Texts(name).Any(value =>
            !value.Equals("FALSE", StringComparison.OrdinalIgnoreCase)
            && !ownAddresses.Contains(DirectorySchema.SmtpAddress(value), StringComparer.OrdinalIgnoreCase))),
    ];

    public static string Warning(string attribute) =>
        $"The attribute {attribute} is not honoured. {Consequences[attribute]}";
}
