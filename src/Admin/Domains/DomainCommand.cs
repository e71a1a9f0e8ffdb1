using System.CommandLine;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains;

internal static class DomainCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "domain", "Manages mail domains, their DNS records and their DKIM keys", Add, List, Remove);

    private static Argument<string> Name() => new("domain") { Description = "The domain, such as example.test" };

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var tenant = new Option<string?>("--tenant")
        {
            Description = "The tenant that owns the domain; created if it does not exist. Default: the domain's name",
        };
        var proof = new Option<bool>("--require-proof") { Description = NewDomain.ProofDescription };
        var command = new Command("add", "Adds a domain with its postmaster mailbox") { name, tenant, proof };
        command.SetExamples("domain add example.test --tenant 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var wanted = new NewDomain(arguments.GetRequiredValue(name), arguments.GetValue(tenant))
            {
                RequireProof = arguments.GetValue(proof),
            };
            var added = await client.PostAsync(
                "domains", wanted, DomainJson.Default.NewDomain, DomainJson.Default.DomainView, cancellationToken);
            if (added.Pending is { } claim)
            {
                terminal.Line(
                    $"Domain {wanted.Name} is pending. Publish a TXT record at {claim.RecordName} with the text "
                    + $"\"{claim.RecordText}\", then run \"mailcluster domain verify {wanted.Name}\".");
                return;
            }

            var owner = added.CreatedTenant is null ? "the tenant" : "the new tenant";
            terminal.Line(
                $"Domain {wanted.Name} was added to {owner} \"{added.Tenant}\"; mail for its users is now accepted.");
            if (wanted.Tenant is not null && added.CreatedTenant is { } created)
            {
                await NewTenantWarning.WriteAsync(terminal, client, created, isDryRun: false, cancellationToken);
            }
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the domains") { json };
        command.SetExamples("domain list", "domain list --json");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var domains = await client.ListAsync("domains", DomainJson.Default.PageDomainView, cancellationToken);
            json.PrintListOr(arguments, domains, DomainJson.Default.DomainView, () =>
                terminal.Table(["Domain", "Tenant"], [.. domains.Select(row => new[] { row.Name, row.Tenant })],
                    "There is no domain yet."));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var withUsers = new Option<bool>("--with-users")
        {
            Description = "Also removes the domain's users, their mail, its aliases and its DKIM keys",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Lists what would be removed and changes nothing" };
        var confirmation = new Confirmation();
        var command = new Command("remove", "Removes a domain") { name, withUsers, dryRun };
        confirmation.AddTo(command);
        command.SetExamples("domain remove example.test", "domain remove example.test --with-users --dry-run");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var domain = arguments.GetRequiredValue(name);
            var removal = await DomainRemoval.ReadAsync(client, domain, cancellationToken);
            var contents = removal.Contents;
            if (!contents.IsEmpty && !arguments.GetValue(withUsers))
            {
                throw new CommandException(
                    ExitCode.Refused,
                    $"{domain} has {contents.Describe()}; --with-users removes these with the domain.");
            }

            if (arguments.GetValue(dryRun) || confirmation.IsAsked(arguments, terminal))
            {
                await DryRunOption.PrintReferencesAsync(
                    client, $"domains/{AdminClient.Escape(domain)}", terminal.Error, cancellationToken);
            }

            if (arguments.GetValue(dryRun))
            {
                terminal.Table(["User"], [.. removal.Users.Select(user => new[] { user.Address })], "");
                removal.WriteLosses(terminal, "Would remove");
                terminal.Error.WriteLine(
                    $"{domain} would be removed with these users and their mail; nothing was changed.");
                return;
            }

            confirmation.Require(arguments, terminal, $"Remove {domain} with {removal.Summary}?");
            var query = arguments.GetValue(withUsers) ? "?withUsers=true" : "";
            await client.DeleteAsync($"domains/{AdminClient.Escape(domain)}{query}", cancellationToken);
            terminal.Line($"Domain {domain} was removed.");
            removal.WriteLosses(terminal, "Removed");
        });
    }
}
