using System.CommandLine;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Onboarding;

/// <summary>The commands "tenant setup", "user invite" and "user bulk".</summary>
internal static class OnboardingCommands
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("tenant", Setup);
        commands.AddToGroup("user", Invite, Bulk);
    }

    public static Option<string?> AccessOption(string description)
    {
        var option = new Option<string?>("--access") { Description = $"{description}: {AccessRequest.Forms}" };
        option.AcceptOnlyFromAmong(AccessRequest.Invitation, AccessRequest.Temporary, AccessRequest.Password);
        return option;
    }

    /// <summary>Sends any number of users in parts. Without users, the node only checks the request.</summary>
    public static async Task<AccessList> GrantAsync(
        AdminClient client, AccessRequest request, CancellationToken cancellationToken)
    {
        var all = new AccessList([], []);
        foreach (var users in request.Users.Chunk(AccessOperations.UsersMax).DefaultIfEmpty([]))
        {
            try
            {
                all = all.With(await client.PostAsync(
                    "user-access", request with { Users = users }, OnboardingJson.Default.AccessRequest,
                    OnboardingJson.Default.AccessList, cancellationToken));
            }
            catch (CommandException failure) when (all.Items.Count > 0)
            {
                // The passwords of the earlier parts are set, and must still be shown.
                all = all.WithSkipped(users, failure.Message);
            }
        }

        return all;
    }

    /// <exception cref="CommandException">Some users were skipped. The message names them.</exception>
    public static void FailIfSkipped(IReadOnlyList<SkippedUser> skipped)
    {
        if (skipped.Count > 0)
        {
            throw new CommandException(ExitCode.Refused, string.Join(
                Environment.NewLine, skipped.Select(static user => $"{user.Address} was skipped. {user.Reason}")));
        }
    }

    public static async Task AddInvitedAsync(
        Terminal terminal, AdminClient client, NewUser user, CancellationToken cancellationToken)
    {
        _ = await GrantAsync(client, new([]), cancellationToken);
        await client.SendAsync(
            HttpMethod.Post, "users", user with { WithoutPassword = true }, UserJson.Default.NewUser,
            cancellationToken);
        terminal.Line($"User {user.Address} was added.");
        var list = await GrantAsync(client, new([user.Address]), cancellationToken);
        FailIfSkipped(list.Skipped);
        Show(terminal, list.Items[0]);
    }

    private static void Show(Terminal terminal, AccessView access) => terminal.Line(access.Expires is { } expires
        ? $"{access.Address} can choose a password until {TimeText.Write(expires)} UTC at {access.Link}"
        : $"The password of {access.Address} is now {access.Password}");

    private static Argument<string[]> Addresses() =>
        new("addresses") { Description = "The addresses of the users", Arity = ArgumentArity.OneOrMore };

    private static Command Setup(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = "The name of the new tenant" };
        var domain = CommandArguments.Domain();
        var login = new Argument<string>("administrator") { Description = "The login name of its administrator" };
        var storage = new Option<string?>("--total-storage") { Description = "Limits all mailboxes together" };
        var users = new Option<string?>("--max-users") { Description = "Limits the number of users" };
        var plan = PlanCommand.PlanOption();
        var proof = new Option<bool>("--require-proof") { Description = NewCustomer.ProofDescription };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("setup", "Adds a tenant with a domain, and invites its administrator")
        {
            name, domain, login, storage, users, plan, proof, json,
        };
        command.SetExamples("tenant setup 'Example Ltd' example.test it@example.test --max-users 25");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var customer = new NewCustomer(
                arguments.GetRequiredValue(name), arguments.GetRequiredValue(domain), arguments.GetRequiredValue(login),
                null, arguments.GetValue(storage), arguments.GetValue(users), Plan: arguments.GetValue(plan))
            {
                RequireProof = arguments.GetValue(proof),
            };
            var added = await client.PostAsync(
                "customers", customer, OnboardingJson.Default.NewCustomer, OnboardingJson.Default.CustomerView,
                cancellationToken);
            json.PrintOr(arguments, added, OnboardingJson.Default.CustomerView, () =>
            {
                terminal.Line($"Tenant {added.Name} was added with the domain {added.Domain}.");
                if (added.Pending is { } claim)
                {
                    terminal.Line(
                        $"The domain is pending until {claim.RecordName} has the TXT record \"{claim.RecordText}\".");
                }

                Show(terminal, added.Administrator!);
            });
        });
    }

    private static Command Invite(Terminal terminal, AdminTarget target)
    {
        var (addresses, access) = (Addresses(), AccessOption("What each user gets (default: invitation)"));
        var hours = new Option<int?>("--hours") { Description = "How long a link is valid, 1 to 720. Default: 168" };
        var json = JsonOption.ForObject(terminal);
        var ends = PasswordSource.EndOtherAccess();
        var command = new Command("invite", "Prints an invitation link or a new password for each user")
        {
            addresses, access, hours, ends, json,
        };
        command.SetExamples(
            "user invite ann@example.test bob@example.test", "user invite ann@example.test --access temporary");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var request = new AccessRequest(
                arguments.GetRequiredValue(addresses), arguments.GetValue(access) ?? AccessRequest.Invitation,
                arguments.GetValue(hours)) { EndOtherAccess = arguments.GetValue(ends) };
            var list = await GrantAsync(client, request, cancellationToken);
            json.PrintOr(
                arguments, list, OnboardingJson.Default.AccessList,
                () => list.Items.ToList().ForEach(one => Show(terminal, one)));
            FailIfSkipped(list.Skipped);
        });
    }

    private static Command Bulk(Terminal terminal, AdminTarget target)
    {
        var action = new Argument<string>("action") { Description = $"The action: {BulkRequest.Forms}" };
        var (addresses, confirmation) = (Addresses(), new Confirmation());
        var command = new Command("bulk", "Applies one action to up to 200 users") { action, addresses };
        confirmation.AddTo(command);
        command.SetExamples("user bulk suspend ann@example.test bob@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var request = new BulkRequest(arguments.GetRequiredValue(addresses), arguments.GetRequiredValue(action));
            if (request.Action == "remove")
            {
                confirmation.Require(arguments, terminal, $"Remove {request.Users.Count} users with their mail?");
            }

            var result = await client.PostAsync(
                "user-changes", request, OnboardingJson.Default.BulkRequest, OnboardingJson.Default.BulkView,
                cancellationToken);
            terminal.Line($"Users changed: {result.Changed.Count}");
            FailIfSkipped(result.Skipped);
        });
    }
}
