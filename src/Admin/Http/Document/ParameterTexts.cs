using System.Text.Json.Nodes;

namespace MailCluster.Admin.Http.Document;

/// <summary>Describes the parameters that several routes have in common.</summary>
internal static class ParameterTexts
{
    private const string User = "The user's address";
    private const string Domain = "The domain's name";
    private const string Tenant = "The tenant's name";
    private const string Mailbox = "The mailbox's address";

    /// <summary>The key is the segment before a parameter, which says what it names.</summary>
    private static readonly Dictionary<string, string> OfPath = new()
    {
        ["administrators"] = "The administrator's login name",
        ["aliases"] = "The alias's address",
        ["app-passwords"] = "The app password's name",
        ["calendars"] = "The calendar's name or display name",
        ["certificates"] = Domain,
        ["clients"] = "The client's IP address",
        ["destinations"] = "A remote domain, or *.domain for each of its subdomains",
        ["domains"] = Domain,
        ["former-users"] = "The address at the time of the removal",
        ["groups"] = "The group's name",
        ["keys"] = "The DKIM key's selector",
        ["login-names"] = "The login name",
        ["mailboxes"] = Mailbox,
        ["members"] = "A user's address, or $name for a group",
        ["nodes"] = "The node's name",
        ["pending-domains"] = Domain,
        ["plans"] = "The plan's name",
        ["pools"] = "The pool's name",
        ["protocol-logs"] = "The log's id",
        ["quarantine"] = "The entry's id",
        ["queue"] = "The entry's id",
        ["restores"] = "The restore's id",
        ["send-as"] = "An address, or *@domain for every address of a domain",
        ["sessions"] = "The session's id",
        ["shared-mailboxes"] = Mailbox,
        ["sieve"] = "The script's name",
        ["tenants"] = Tenant,
        ["tokens"] = "The token's name",
        ["users"] = User,
        ["webhooks"] = "The webhook's id",
    };

    private static readonly Dictionary<string, string> OfQuery = new(StringComparer.OrdinalIgnoreCase)
    {
        ["after"] = "The \"next\" value of the previous response. Omit it in the first request",
        ["dryRun"] = "Reports what would happen, but changes nothing",
        ["forGood"] = "Erases at once, so that nothing can be restored",
        ["noRevive"] = "Leaves out the domains, users and aliases that no longer exist",
        ["tenant"] = Tenant,
    };

    public static void Apply(JsonObject document)
    {
        foreach (var (_, path, operation) in document.Operations())
        {
            foreach (var parameter in operation.Parameters())
            {
                Describe(parameter, path.Split('/'));
            }
        }
    }

    private static void Describe(JsonObject parameter, string[] segments)
    {
        var name = (string)parameter["name"]!;
        string? text;
        if ((string?)parameter["in"] == "path")
        {
            var before = segments.TakeWhile(segment => segment != $"{{{name}}}").Last();
            text = OfPath.GetValueOrDefault(before);
        }
        else
        {
            // A parameter that is bound to a property has its capital letter. Generated clients depend on it.
            text = OfQuery.GetValueOrDefault(name);
        }

        if (text is not null)
        {
            parameter["description"] ??= text;
        }
    }
}
