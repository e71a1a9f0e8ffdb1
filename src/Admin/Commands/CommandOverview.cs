using System.CommandLine;

namespace MailCluster.Admin.Commands;

/// <summary>The help of the program itself, which lists its commands under headings.</summary>
internal static class CommandOverview
{
    private static readonly (string Heading, string[] Commands)[] s_groups =
    [
        ("Set up and run",
            [
                "init", "serve", "doctor", "check-config", "reload", "cluster", "upgrade", "jobs", "certificate",
                "name-server",
            ]),
        ("Tenants and users",
            [
                "tenant", "domain", "user", "group", "alias", "login-name", "app-password", "directory", "quota",
                "plan", "search",
            ]),
        ("Mailboxes and calendars", ["mailbox", "sieve", "calendar", "contacts"]),
        ("Migration", ["import", "old-mail", "export", "move", "door"]),
        ("Sharing", ["shared-mailbox", "share", "master-login"]),
        ("Mail flow", ["queue", "sending", "pool", "send-as", "relay", "junk", "sender", "quarantine", "sendmail"]),
        ("Reports", ["trace", "report", "activity", "usage", "totals", "audit", "complaint", "webhook"]),
        ("Diagnosis", ["top", "throttle", "protocol-log"]),
        ("Administrators", ["admin", "token", "second-factor", "recovery", "sso", "password-rule"]),
        ("Storage", ["backup", "restore", "restores", "store", "master-key", "passwords"]),
        ("Testing", ["conformance", "load", "load-merge", "load-compare"]),
        ("Tools", ["language", "version", "licenses", "completion"]),
    ];

    public static void Write(RootCommand root, TextWriter output)
    {
        var commands = root.Subcommands.Where(static command => !command.Hidden)
            .ToDictionary(static command => command.Name);
        var width = commands.Keys.Max(static name => name.Length);
        output.WriteLine(root.Description);
        output.WriteLine();
        output.WriteLine("Usage:");
        output.WriteLine("  mailcluster COMMAND [options]");
        output.WriteLine("  mailcluster [COMMAND] --help");
        output.WriteLine("  mailcluster --version");
        foreach (var (heading, names) in s_groups)
        {
            output.WriteLine();
            output.WriteLine($"{heading}:");
            foreach (var name in names)
            {
                // The command's own help has the sentences after the first.
                output.WriteLine($"  {name.PadRight(width)}  {commands[name].Description!.Split(". ")[0]}");
            }
        }

        output.WriteLine();
    }
}
