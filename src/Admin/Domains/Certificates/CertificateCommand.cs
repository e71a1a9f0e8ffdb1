using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Domains.Certificates;

/// <summary>The "certificate" commands.</summary>
internal static class CertificateCommand
{
    private const string NameText = "A domain, one of its names, or one of the host's names";

    public static void AddTo(AdminCommands commands) =>
        commands.AddGroup("certificate", "Shows and renews the certificates from the ACME CA", List, Renew);

    /// <summary>Prints the certificate part of "domain dns".</summary>
    public static void WriteStates(Terminal terminal, IReadOnlyList<CertificateNameView>? names)
    {
        foreach (var name in names ?? [])
        {
            terminal.Line($"{name.State,-9} {name.Name} certificate");
            terminal.Line($"          {name.Why}");
        }
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string?>("name")
        {
            Description = $"{NameText}. Default: all", Arity = ArgumentArity.ZeroOrOne,
        };
        var stuck = new Option<bool>("--stuck")
        {
            Description = "Lists only certificates that are missing, expired or failing",
        };
        var json = JsonOption.ForArray(terminal);
        var command =
            new Command("list", "Lists each name's state, and why it has no certificate") { name, stuck, json };
        command.SetExamples("certificate list", "certificate list --stuck", "certificate list example.test --json");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var query = arguments.GetValue(name) is { } one
                ? new UrlQuery($"certificates/{AdminClient.Escape(one)}")
                : new UrlQuery("certificates").Add("limit", "1000")
                    .Add("stuck", arguments.GetValue(stuck) ? "true" : null);
            List<CertificateView> all = [];
            CertificatesView? page = null;
            do
            {
                page = await client.GetAsync(
                    query.With("after", page?.Next), CertificateJson.Default.CertificatesView, cancellationToken);
                all.AddRange(page.Items);
            }
            while (page.Next is not null);
            if ((page.IsEnabled ? page.Paused : "ACME is off. Set Acme.DirectoryUrl to turn it on.") is { } notice)
            {
                terminal.Error.WriteLine(notice);
            }

            json.PrintListOr(arguments, all, CertificateJson.Default.CertificateView, () => terminal.Table(
                ["Name", "State", "Expires", "Why"],
                [
                    .. all.SelectMany(static certificate => certificate.Names).Select(static row => new[]
                    {
                        row.Name, row.State, row.Expires is { } expires ? TimeText.Write(expires) : "", row.Why,
                    }),
                ],
                arguments.GetValue(stuck) ? "No certificate is stuck." : "There are no certificates.", "Expires"));
        });
    }

    private static Command Renew(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = NameText };
        var command = new Command("renew", "Checks DNS and orders a new certificate now") { name };
        command.SetExamples("certificate renew example.test", "certificate renew mx.example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var subject = arguments.GetRequiredValue(name);
            var path = $"certificates/{AdminClient.Escape(subject)}";
            await client.PostAsync($"{path}/renew", cancellationToken);
            terminal.Line(
                $"A new certificate for {subject} was requested. 'mailcluster certificate list {subject}' shows the "
                + "result.");
            if (await client.GetAsync(path, CertificateJson.Default.CertificatesView, cancellationToken)
                is { Paused: { } paused })
            {
                terminal.Error.WriteLine(paused);
            }
        });
    }
}
