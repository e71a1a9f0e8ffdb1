using MailCluster.Actors.Accounts;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Options;
using MailCluster.Storage;
using Spectre.Console;

namespace MailCluster.Frontend.Commands;

/// <summary>
/// The two users of "serve --demo". Their passwords are generated at the first start and saved, so that later starts
/// show the same ones.
/// </summary>
internal sealed class DemoTenant
{
    public const string Tenant = "demo";

    public const string Domain = "example.test";

    private static readonly string[] Users = ["alice", "bob"];

    private readonly string[] _passwords;
    private readonly DemoConsole _console;

    private DemoTenant(string[] passwords, DemoConsole console) => (_passwords, _console) = (passwords, console);

    /// <summary>Creates the demo users if needed. Returns null if the store already has real domains.</summary>
    public static async Task<DemoTenant?> OpenAsync(Node node, CancellationToken cancellationToken)
    {
        var directory = node.Store.Directory;
        var file = Path.Combine(node.Options.Node.DataDirectory, "demo.txt");
        var known = File.Exists(file);
        var domains = await directory.ListDomainsAsync(null, 2, cancellationToken);
        if (!known && domains.Any(domain => domain.Name != Domain))
        {
            return null;
        }

        if (!known)
        {
            PrivateFile.Write(
                file, string.Concat(Users.Select(user => $"{user}@{Domain} {GeneratedPassword.Make()}\n")));
        }

        var passwords = File.ReadAllLines(file).Select(line => line.Split(' ')[^1]).ToArray();
        if (passwords.Length < Users.Length)
        {
            throw new CommandException(ExitCode.System,
                $"{file} is damaged. Restore it, or delete the data directory to start the demo again.");
        }

        if (domains.IsEmpty || !known)
        {
            await directory.AddDomainAsync(Tenant, Domain, cancellationToken);
            var hashed = PasswordHasher.HashAll(
                [.. Users.Zip(passwords)], node.Options.Accounts.ScramIterations, null, cancellationToken);
            await directory.AddAccountsAsync(Domain, hashed, cancellationToken);
        }

        return new DemoTenant(passwords, await DemoConsole.OpenAsync(node, file, cancellationToken));
    }

    /// <summary>Prints the passwords, and commands that send and read a test message.</summary>
    public void Show(Node node, Terminal terminal)
    {
        terminal.Line("");
        terminal.Line(
            $"The node is running. {Domain} has two users (saved in "
            + $"{Path.Combine(node.Options.Node.DataDirectory, "demo.txt")}):");
        terminal.Table(["User", "Password"],
            [.. Users.Select((user, index) => new[] { $"{user}@{Domain}", _passwords[index] })], "");
        if (SendLine(node) is { } send)
        {
            terminal.Line("Send a message:");
            terminal.Line($"  {send}");
        }

        if (ReadLine(node) is { } read)
        {
            terminal.Line("Read it:");
            terminal.Line($"  {read}");
        }

        _console.Show(node, terminal);
        terminal.Line("Ctrl-C stops it.");
        terminal.Line("");
    }

    private static string? SendLine(Node node)
    {
        var gateway = node.Options.Smtp.Bindings.FirstOrDefault(
            binding => binding.Role == SmtpRole.Gateway && binding.Tls != BindingTls.Implicit);
        return gateway is not null && Where(node, gateway.Name) is { } endpoint
            ? $@"printf 'From: bob@{Domain}\r\nTo: alice@{Domain}\r\nSubject: Hello\r\n\r\nIt works.\r\n' | curl -sS smtp://{endpoint}"
                + $" --mail-from bob@{Domain} --mail-rcpt alice@{Domain} --upload-file -"
            : null;
    }

    private string? ReadLine(Node node)
    {
        var pop3 = node.Options.Pop3.Bindings.MaxBy(binding => binding.Tls);
        return pop3 is not null && Where(node, pop3.Name) is { } endpoint
            ? $"curl -sS {(pop3.Tls == BindingTls.StartTls ? "-k --ssl-reqd pop3" : pop3.Tls == BindingTls.Implicit ? "-k pop3s" : "pop3")}"
                + $"://{endpoint}/1 --user alice@{Domain}:{_passwords[0]}"
            : null;
    }

    private static string? Where(Node node, string binding) =>
        node.Listeners.FirstOrDefault(listener => listener.Binding == binding)?.Endpoint.ToString();
}
