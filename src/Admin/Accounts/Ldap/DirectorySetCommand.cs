using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>The "directory set" command.</summary>
internal sealed class DirectorySetCommand
{
    private const int FileBytesMax = 128 * 1024;

    private readonly Option<string> _tenant = DirectoryCommand.Tenant();

    private readonly Option<string[]> _servers = new("--server")
    {
        Description = "ldaps://host[:port], or ldap://host[:port] for StartTLS; can be repeated. Default: the servers "
            + "that the domain's SRV records name",
    };

    private readonly Option<string?> _domain = Text(
        "--domain",
        "The directory's DNS domain, for SRV records and the search base. Default: the tenant's first domain");

    private readonly Option<string?> _base = Text(
        "--base-dn", "The search base. Default: dc=example,dc=org for the domain example.org");

    private readonly Option<string?> _bind = Text(
        "--bind-dn", "The account that searches: a DN or, in Active Directory, name@domain. Default: anonymous");

    private readonly Option<string?> _passwordFile = Text(
        "--bind-password-file", "Reads that account's password from the first line of this file");

    private readonly Option<bool> _passwordInput = new("--bind-password-stdin", "--password-stdin")
    {
        Description = "Reads that account's password from the first line of standard input",
    };

    private readonly Option<string?> _authority = Text(
        "--ca-file", "The root CA of the servers' certificates, in PEM or DER. Default: the system's CAs");

    private readonly Option<string?> _certificate = Text(
        "--client-cert-file", "The certificate to offer to the servers, in PEM or DER. Default: none");

    private readonly Option<string?> _key = Text(
        "--client-key-file", "Its private key, in PEM and not encrypted. Default: the certificate's file");

    private readonly Option<string?> _id = Text("--id-attribute", "Holds a user's permanent id. Default: detected");
    private readonly Option<string?> _users = Text("--user-filter", "Selects the users (RFC 4515). Default: all");
    private readonly Option<string?> _groups = Text("--group-filter", "Selects the groups (RFC 4515). Default: all");
    private readonly Option<string?> _mail = Text("--mail-attribute", "Holds a user's address. Default: mail");

    private readonly Option<string[]> _aliases = new("--alias-attribute")
    {
        Description = "Holds further addresses; can be repeated. Default: proxyAddresses, mailLocalAddress, "
            + "mailAlternateAddress and mailAlias",
    };

    private readonly Option<string?> _interval = Text("--interval", "The time between syncs, or \"off\". Default: 15m");

    private readonly Option<int?> _limit = new("--suspend-limit")
    {
        Description = $"How many users one sync may suspend without asking. Default (-1): {SyncLimits.DefaultText}",
    };

    private readonly Option<string?> _local = Text(
        "--local-users", "What happens to a local user who has an entry's address. Default: link")
        .AcceptOnlyFromAmong("link", "keep");

    public static Command Create(Terminal terminal, AdminTarget target)
    {
        var set = new DirectorySetCommand();
        var command = new Command(
            "set",
            "Connects a tenant to a directory, or changes the given settings. An empty value restores the default")
        {
            set._tenant, set._servers, set._domain, set._base, set._bind, set._passwordFile, set._passwordInput,
            set._authority, set._certificate, set._key, set._users, set._groups, set._id, set._mail, set._aliases,
            set._interval, set._limit, set._local,
        };
        command.SetExamples(
            "directory set --tenant Smith --bind-dn mail@smith.example --ca-file smith-ca.cer",
            "directory set --tenant Smith --server ldaps://ldap1.smith.example --server ldaps://ldap2.smith.example",
            "directory set --tenant Smith --user-filter '(&(objectClass=inetOrgPerson)(employeeType=staff))'");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var (tenant, request) = (arguments.GetRequiredValue(set._tenant), set.Read(arguments, terminal));
            using var client = target.Connect(arguments);
            var view = await client.PutAsync(
                DirectoryCommand.PathOf(tenant), request, DirectoryJson.Default.DirectoryRequest,
                DirectoryJson.Default.DirectoryView, cancellationToken);
            DirectoryCommand.Show(terminal, view);
            terminal.Line(
                "The settings were saved. Check them with \"directory test\" and \"directory sync --dry-run\".");
        });
        return command;
    }

    private static Option<string?> Text(string name, string description) => new(name) { Description = description };

    private static byte[] ReadFile(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            var bytes = new byte[FileBytesMax + 1];
            var length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return length <= FileBytesMax ? bytes[..length] : throw new IOException("It is too large.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandException(ExitCode.NoInput, $"The file {path} cannot be read. {e.Message}");
        }
    }

    /// <summary>Windows programs save text with a byte order mark, and often in UTF-16.</summary>
    private static string Decode(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }

    /// <summary>Windows exports a certificate in DER by default.</summary>
    private static string ReadCertificates(string path)
    {
        var bytes = ReadFile(path);
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPem(Decode(bytes));
            return certificates.Count > 0 ? certificates.ExportCertificatePems()
                : X509CertificateLoader.LoadCertificate(bytes).ExportCertificatePem();
        }
        catch (CryptographicException)
        {
            throw new CommandException(
                ExitCode.NoInput,
                $"{path} has no certificate in PEM or DER. Export it as X.509 (.cer), not .p7b or .pfx.");
        }
    }

    private DirectoryRequest Read(ParseResult arguments, Terminal terminal) => new(
        arguments.GetValue(_servers) is [_, ..] servers ? servers : null, arguments.GetValue(_domain),
        arguments.GetValue(_base), arguments.GetValue(_bind), ReadPassword(arguments, terminal),
        arguments.GetValue(_authority) is { Length: > 0 } file
            ? ReadCertificates(file) : arguments.GetValue(_authority),
        arguments.GetValue(_users), arguments.GetValue(_groups), arguments.GetValue(_mail),
        arguments.GetValue(_aliases) is [_, ..] aliases ? aliases : null, arguments.GetValue(_interval),
        arguments.GetValue(_limit), arguments.GetValue(_local) is { } local ? local == "keep" : null,
        arguments.GetValue(_id),
        arguments.GetValue(_certificate) is { Length: > 0 } own
            ? ReadCertificates(own) : arguments.GetValue(_certificate),
        (arguments.GetValue(_key) ?? arguments.GetValue(_certificate)) is { Length: > 0 } key
            ? Decode(ReadFile(key)) : null);

    private string? ReadPassword(ParseResult arguments, Terminal terminal)
    {
        if (arguments.GetValue(_passwordFile) is { } file)
        {
            var line = Decode(ReadFile(file)).Split('\r', '\n')[0];
            return line.Length > 0 && !Terminal.IsMisread(line) ? line : throw new CommandException(
                ExitCode.NoInput, $"The first line of {file} must be the password, in UTF-8.");
        }

        return arguments.GetValue(_passwordInput) ? PasswordSource.FromStandardInput(terminal)
            : arguments.GetValue(_bind) is { Length: > 0 } ? terminal.Secret("Password of the bind account:")
            : null;
    }
}
