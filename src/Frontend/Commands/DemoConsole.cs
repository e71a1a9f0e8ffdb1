using System.Net;
using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Options;
using MailCluster.Web.Hosting;

namespace MailCluster.Frontend.Commands;

/// <summary>The console's administrators of "serve --demo". Their passwords are saved with the demo users'.</summary>
/// <param name="logins">The name, the password and the role of each.</param>
internal sealed class DemoConsole(List<string[]> logins)
{
    /// <summary>Plain HTTP on loopback, so that the browser does not warn about a self-signed certificate.</summary>
    public static readonly WebBindingOptions Binding = new("web", [new(IPAddress.Loopback, 2080)], WebTls.None);

    private static readonly (string Name, string? Tenant, string Role)[] Administrators =
    [
        ("operator", null, "host administrator"),
        ($"admin@{DemoTenant.Domain}", DemoTenant.Tenant, "tenant administrator"),
    ];

    /// <summary>Adds the administrators that the file does not list yet.</summary>
    public static async Task<DemoConsole> OpenAsync(Node node, string file, CancellationToken cancellationToken)
    {
        var saved = (await File.ReadAllLinesAsync(file, cancellationToken)).Select(line => line.Split(' ')).ToList();
        var logins = new List<string[]>();
        foreach (var (name, tenant, role) in Administrators)
        {
            var password = saved.Find(words => words[0] == name)?[^1];
            if (password is null)
            {
                password = GeneratedPassword.Make();
                var added = await node.Services.GetRequiredService<AdministratorOperations>()
                    .AddAsync(Caller.Job("demo"), new(name, password, null, tenant), cancellationToken);
                if (added.IsRefused)
                {
                    // The name is taken, or the demo tenant was removed.
                    continue;
                }

                await File.AppendAllTextAsync(file, $"{name} {password}\n", cancellationToken);
            }

            logins.Add([name, password, role]);
        }

        return new DemoConsole(logins);
    }

    public void Show(Node node, Terminal terminal)
    {
        var binding = node.Options.Web.Bindings.MinBy(binding => binding.Tls)!;
        var endpoint = node.Listeners.First(listener => listener.Binding == binding.Name).Endpoint;
        terminal.Line($"Open the console: {(binding.Tls == WebTls.None ? "http" : "https")}://{endpoint}{Urls.Root}");
        terminal.Table(["Login", "Password", "Role"], logins, "");
        terminal.Line("The two users can log in there too.");
        if (node.Options.Console.WebmailUrl is { } webmail)
        {
            terminal.Line($"Open webmail as one of them: {webmail}");
        }
    }
}
