using System.Collections.Frozen;
using System.CommandLine;

namespace MailCluster.Frontend.Commands;

/// <summary>
/// What --help and the man page show of each command to copy from. A group shows the first example of each command in
/// it.
/// </summary>
internal static class CommandExamples
{
    private const string Program = "mailcluster ";

    private static readonly FrozenDictionary<string, string[]> Lines = new Dictionary<string, string[]>
    {
        ["serve"] = ["serve --demo", "serve --config /etc/mailcluster/mailcluster.json"],
        ["domain add"] = ["domain add example.test --tenant 'Example Ltd'"],
        ["domain list"] = ["domain list", "domain list --json"],
        ["domain dns"] = ["domain dns example.test"],
        ["domain key list"] = ["domain key list example.test"],
        ["domain key add"] = ["domain key add example.test"],
        ["domain key remove"] = ["domain key remove example.test rsa20260101-000000"],
        ["domain remove"] = ["domain remove example.test", "domain remove example.test --with-users --dry-run"],
        ["tenant add"] = ["tenant add 'Example Ltd' --total-storage 50G --max-users 20"],
        ["tenant list"] = ["tenant list"],
        ["tenant show"] = ["tenant show 'Example Ltd'"],
        ["tenant set"] = ["tenant set 'Example Ltd' --max-users 30", "tenant set 'Example Ltd' --dmarc refuse"],
        ["tenant suspend"] = ["tenant suspend 'Example Ltd'"],
        ["tenant resume"] = ["tenant resume 'Example Ltd'"],
        ["tenant remove"] = ["tenant remove 'Example Ltd'"],
        ["usage"] = ["usage", "usage --domain example.test --month 2026-11 --csv > november.csv"],
        ["trace"] = ["trace --id 1A2B", "trace --address ann@example.test --since 2h"],
        ["report"] = ["report --daily"],
        ["user add"] =
        [
            "user add ann@example.test",
            "user add ann@example.test --hash '{SSHA256}zaG8JiQaY9LKITN2n/5UfepX45iWBnBaCyAVlEzGk+LCque3'",
        ],
        ["user list"] = ["user list example.test"],
        ["user passwd"] =
            ["user passwd ann@example.test", "user passwd ann@example.test --password-stdin < password.txt"],
        ["user suspend"] = ["user suspend ann@example.test", "user suspend ann@example.test --undo"],
        ["user remove"] = ["user remove ann@example.test"],
        ["user reply"] =
        [
            "user reply ann@example.test --text 'I am back on 7 January.' --from 2026-12-24 --until 2027-01-07",
            "user reply ann@example.test --off",
        ],
        ["user forward"] =
        [
            "user forward ann@example.test ann@other.example --keep",
            "user forward ann@example.test --off",
        ],
        ["user removed"] = ["user removed example.test"],
        ["user restore"] = ["user restore ann@example.test"],
        ["app-password add"] = ["app-password add ann@example.test phone"],
        ["app-password list"] = ["app-password list ann@example.test"],
        ["app-password revoke"] = ["app-password revoke ann@example.test phone"],
        ["alias add"] =
        [
            "alias add info@example.test ann@example.test bob@example.test",
            "alias add '*@example.test' ann@example.test",
        ],
        ["alias list"] = ["alias list example.test"],
        ["alias remove"] = ["alias remove info@example.test"],
        ["mailbox show"] = ["mailbox show ann@example.test"],
        ["mailbox removed"] = ["mailbox removed ann@example.test"],
        ["mailbox restore"] = ["mailbox restore ann@example.test", "mailbox restore ann@example.test --since 2h"],
        ["backup"] = ["backup /backup/mail.db"],
        ["restore"] = ["restore /backup/mail.db --config /etc/mailcluster/mailcluster.json"],
        ["import maildir"] =
        [
            "import maildir /var/mail/ann/Maildir --mailbox ann@example.test --uidl-from dovecot",
            "import maildir /var/mail/ann/Maildir --mailbox ann@example.test --dry-run",
        ],
        ["import mbox"] = ["import mbox /var/mail/ann --mailbox ann@example.test"],
        ["import imap"] =
        [
            "import imap --from mail.old.test --user ann --mailbox ann@example.test",
            "import imap --from mail.old.test --list accounts.csv --dry-run",
        ],
        ["import users"] =
        [
            "import users customers.csv --tenant 'Example Ltd' --dry-run",
            "import users /etc/dovecot/users --domain example.test --aliases /etc/postfix/virtual",
        ],
        ["queue list"] = ["queue list", "queue list --domain example.test --limit 20"],
        ["queue show"] = ["queue show 42"],
        ["queue retry"] = ["queue retry 42", "queue retry --all"],
        ["queue why"] = ["queue why 42"],
        ["queue hold"] = ["queue hold 42"],
        ["queue release"] = ["queue release 42", "queue release --user ann@example.test"],
        ["queue remove"] = ["queue remove 42 --return", "queue remove --user ann@example.test"],
        ["quota show"] = ["quota show ann@example.test", "quota show --tenant 'Example Ltd'"],
        ["quota set"] =
            ["quota set ann@example.test --storage 5G --warning 90", "quota set example.test --retention 365"],
        ["cluster status"] = ["cluster status"],
        ["cluster drain"] = ["cluster drain mx2.example.test"],
        ["store accept-restore"] = ["store accept-restore --config /etc/mailcluster/mailcluster.json"],
        ["check-config"] = ["check-config --config /etc/mailcluster/mailcluster.json"],
        ["conformance"] = ["conformance --target 127.0.0.1:2525 --recipient ann@example.test"],
        ["load"] = ["load scenarios/sink-smtp.json --duration 10s"],
        ["version"] = ["version"],
        ["completion"] =
        [
            "completion bash > /etc/bash_completion.d/mailcluster",
            "completion fish > ~/.config/fish/completions/mailcluster.fish",
        ],
    }.ToFrozenDictionary();

    /// <summary>Empty: there is none, which a test does not let pass.</summary>
    public static IReadOnlyList<string> Of(Command command)
    {
        var path = PathOf(command);
        if (Lines.TryGetValue(path, out var own))
        {
            return [.. own.Select(line => Program + line)];
        }

        return [.. command.Subcommands.Where(one => !one.Hidden).Select(one => Of(one)).Where(all => all.Count > 0)
            .Select(all => all[0])];
    }

    /// <summary>As it is typed after the program's name.</summary>
    public static string PathOf(Command command)
    {
        var names = new List<string>();
        for (var at = command; at is not null and not RootCommand; at = at.Parents.OfType<Command>().FirstOrDefault())
        {
            names.Insert(0, at.Name);
        }

        return string.Join(' ', names);
    }
}
