using System.CommandLine;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Access.SingleSignOn;

/// <summary>The "sso" command.</summary>
internal static class ProviderCommand
{
    private const string Path = "login-provider";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "sso", "Lets people log in through an OpenID Connect provider", Set, Show, Test, Unlink, Remove);

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var (owner, json) = (new Owner(), JsonOption.ForObject(terminal));
        var issuer = Text("--issuer", "The provider's issuer URL");
        var clientId = Text("--client-id", "The id of the console's client at the provider");
        var secret = new Option<bool>("--client-secret-stdin")
        {
            Description = "Reads that client's secret from the first line of standard input",
        };
        var audience = Text("--audience", ProviderView.AudienceDescription);
        var mailClient = Text("--mail-client-id", ProviderView.MailClientDescription);
        var scope = Text("--mail-scope", ProviderView.MailScopeDescription);
        var address = Text("--address-claim", ProviderView.AddressDescription);
        var subject = Text("--subject-claim", ProviderView.SubjectDescription);
        var required = Switch("--required", ProviderView.RequiredDescription);
        var issuers = Names("--other-issuer", ProviderView.OtherIssuersDescription);
        var audiences = Names("--other-audience", ProviderView.OtherAudiencesDescription);
        var allowed = Names("--allowed-client", ProviderView.AllowedClientsDescription);
        var accessSubject = Text("--access-subject-claim", ProviderView.AccessSubjectClaimDescription);
        var introspect = Switch("--always-introspect", ProviderView.AlwaysIntrospectDescription);
        var unverified = Switch("--trust-unverified", ProviderView.TrustUnverifiedDescription);
        var command = owner.AddTo(
            new("set", "Sets a provider up, or changes the given settings. An empty value clears a setting")
            {
                issuer, clientId, secret, audience, mailClient, scope, address, subject, required, issuers, audiences,
                allowed, accessSubject, introspect, unverified, json,
            });
        command.SetExamples(
            "sso set --tenant Smith --issuer https://id.smith.example --client-id mail-console --client-secret-stdin",
            "sso set --tenant Smith --audience mail --mail-client-id thunderbird --required on");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var request = new ProviderRequest(
                arguments.GetValue(issuer), arguments.GetValue(clientId),
                arguments.GetValue(secret) ? PasswordSource.FromStandardInput(terminal)
                    : arguments.GetValue(clientId) is null ? null : terminal.Secret("Client secret (empty for none):"),
                arguments.GetValue(audience), arguments.GetValue(mailClient), arguments.GetValue(scope),
                arguments.GetValue(address), arguments.GetValue(subject), StateOf(arguments, required))
            {
                OtherIssuers = NamesOf(arguments, issuers),
                OtherAudiences = NamesOf(arguments, audiences),
                AllowedClients = NamesOf(arguments, allowed),
                AccessSubjectClaim = arguments.GetValue(accessSubject),
                AlwaysIntrospect = StateOf(arguments, introspect),
                TrustUnverified = StateOf(arguments, unverified),
            };
            var path = owner.PathOf(arguments, Path);
            await client.SendAsync(HttpMethod.Patch, path, request, ProviderJson.Default.ProviderRequest, cancel);
            var view = await client.GetAsync(path, ProviderJson.Default.ProviderView, cancel);
            json.PrintOr(arguments, view, ProviderJson.Default.ProviderView, () =>
            {
                Print(terminal, view);
                terminal.Line("Register the redirect URI at the provider, and check the set-up with \"sso test\".");
            });
        });
    }

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var (owner, json) = (new Owner(), JsonOption.ForObject(terminal));
        var command = owner.AddTo(new("show", "Shows a provider's settings and its redirect URI") { json });
        command.SetExamples("sso show --tenant Smith");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var view = await client.GetAsync(owner.PathOf(arguments, Path), ProviderJson.Default.ProviderView, cancel);
            json.PrintOr(arguments, view, ProviderJson.Default.ProviderView, () => Print(terminal, view));
        });
    }

    private static Command Test(Terminal terminal, AdminTarget target)
    {
        var (owner, json) = (new Owner(), JsonOption.ForObject(terminal));
        var command = owner.AddTo(new("test", "Sends the provider each request that a login needs") { json });
        command.SetExamples("sso test --tenant Smith");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var test = await client.PostAsync(
                owner.PathOf(arguments, $"{Path}/test"), ProviderJson.Default.ProviderTest, cancel);
            json.PrintOr(arguments, test, ProviderJson.Default.ProviderTest, () => terminal.Table(
                ["Check", "Result", "Detail"],
                [.. test.Checks.Select(static one => new[] { one.Subject, one.Ok ? "ok" : "failed", one.Message })],
                ""));
            if (!test.Ok)
            {
                throw new CommandException(ExitCode.Refused, "Single sign-on does not work with these settings.");
            }
        });
    }

    private static Command Unlink(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = "The name of a user or an administrator" };
        var command = new Command("unlink", "Lets the next login link a name to another person at the provider")
        {
            name,
        };
        command.SetExamples("sso unlink ann@smith.example");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            await client.SendAsync(
                HttpMethod.Post, $"{Path}/unlink", new UnlinkRequest(arguments.GetRequiredValue(name)),
                ProviderJson.Default.UnlinkRequest, cancel);
            terminal.Line("The link and its sessions were ended. The next login is matched by its address.");
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var (owner, confirmation) = (new Owner(), new Confirmation());
        var command = owner.AddTo(new("remove", "Removes a provider, and ends the sessions that it has begun"));
        confirmation.AddTo(command);
        command.SetExamples("sso remove --tenant Smith");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            confirmation.Require(arguments, terminal, "Remove the provider? Users without a password cannot log in.");
            await client.DeleteAsync(owner.PathOf(arguments, Path), cancel);
            terminal.Line("The provider was removed. Passwords work again.");
        });
    }

    private static Option<string?> Text(string name, string description) => new(name) { Description = description };

    private static Option<string?> Switch(string name, string description) =>
        Text(name, description).AcceptOnlyFromAmong("on", "off");

    private static Option<string[]> Names(string name, string description) =>
        new(name) { Description = $"{description}. Can be repeated" };

    private static bool? StateOf(ParseResult arguments, Option<string?> option) =>
        arguments.GetValue(option) is { } state ? state == "on" : null;

    private static string[]? NamesOf(ParseResult arguments, Option<string[]> option) =>
        arguments.GetResult(option) is { Implicit: false } ? arguments.GetValue(option) : null;

    private static string? Join(IReadOnlyList<string>? names) => names is [_, ..] ? string.Join(' ', names) : null;

    private static void Print(Terminal terminal, ProviderView view) => terminal.Table(
        ["Setting", "Value"],
        [
            ["Issuer", view.Issuer],
            ["Client id", view.ClientId],
            ["Client secret", view.HasClientSecret ? "stored" : "none"],
            ["Audience", view.Audience ?? "none"],
            ["Mail client id", view.MailClientId ?? "none"],
            ["Mail scope", view.MailScope ?? ThunderbirdAddOn.UsualScope],
            ["Address claim", view.AddressClaim ?? "email, if verified"],
            ["Subject claim", view.SubjectClaim],
            ["Other issuers", Join(view.OtherIssuers) ?? "none"],
            ["Other audiences", Join(view.OtherAudiences) ?? "none"],
            ["Allowed clients", Join(view.AllowedClients) ?? "all"],
            ["Access subject claim", view.AccessSubjectClaim ?? view.SubjectClaim],
            ["Always introspect", view.AlwaysIntrospect ? "on" : "off"],
            ["Trust unverified", view.TrustUnverified ? "on" : "off"],
            ["Required", view.Required ? "on" : "off"],
            ["Redirect URI", view.RedirectUri ?? "none, because there is no web listener"],
            ["SCIM URL", view.ScimUrl ?? "none"],
        ],
        "");

    /// <summary>One option is required, so that a forgotten tenant does not give its provider the host.</summary>
    private sealed class Owner
    {
        private readonly Option<string?> _tenant = Text("--tenant", "The tenant whose people log in");
        private readonly Option<bool> _host = new("--host") { Description = "Means the host's administrators instead" };

        public Command AddTo(Command command)
        {
            command.Add(_tenant);
            command.Add(_host);
            command.Validators.Add(result =>
            {
                if (result.GetResult(_tenant) is { Implicit: false } == result.GetResult(_host) is { Implicit: false })
                {
                    result.AddError("Give either --tenant or --host.");
                }
            });
            return command;
        }

        public string PathOf(ParseResult arguments, string path) =>
            new UrlQuery(path).Add("tenant", arguments.GetValue(_tenant)).ToString();
    }
}
