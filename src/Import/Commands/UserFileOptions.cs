using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Import.Users;

namespace MailCluster.Import.Commands;

/// <summary>The options with which "move switch" reads the old server's list of users.</summary>
internal sealed class UserFileOptions
{
    private readonly Option<string?> _path = new("--users")
    {
        Description = "Carries changed passwords and locks from this current list of the old server's users, "
            + "as \"import users --update-moving\" does. The file is read again whenever it changes",
    };

    private readonly Option<string?> _format = new("--users-format")
    {
        Description = "The format of --users: csv, or Dovecot's passwd-file. Default: detected from the content",
    };

    private readonly Option<string?> _domain = new("--users-domain")
    {
        Description = "The domain for names in --users that lack one",
    };

    private readonly Option<string?> _scheme = new("--password-scheme")
    {
        Description = "The scheme of passwords in --users that have no scheme prefix, such as PLAIN or PLAIN-MD5",
    };

    private readonly Option<bool> _loginNames = new(LoginNameColumns.Option)
    {
        Description = "Finds the addresses in --users as \"import users --login-names\" does. It adds no name",
    };

    public UserFileOptions(Command command)
    {
        _format.AcceptOnlyFromAmong(ImportUsersCommand.Csv, ImportUsersCommand.Passwd);
        Array.ForEach<Option>([_path, _format, _domain, _scheme, _loginNames], command.Add);
    }

    /// <summary>Returns null if no list is given.</summary>
    /// <exception cref="CommandException">An option is invalid, or the file cannot be used.</exception>
    public CurrentUserFile? Open(ParseResult arguments)
    {
        if (arguments.GetValue(_path) is not { } path)
        {
            var stray = Array.Find<Option>(
                [_format, _domain, _scheme, _loginNames], option => arguments.GetResult(option) is { Implicit: false });
            return stray is null ? null
                : throw new CommandException(ExitCode.Usage, $"{stray.Name} is used only with --users.");
        }

        if (path.Length == 0)
        {
            throw new CommandException(ExitCode.Usage, "--users needs a file name.");
        }

        var domain = arguments.GetValue(_domain)?.TrimStart('@');
        var scheme = arguments.GetValue(_scheme)?.Trim('{', '}').ToUpperInvariant();
        var hasLoginNames = arguments.GetValue(_loginNames);
        var file = new CurrentUserFile(
            path, arguments.GetValue(_format),
            () => new(domain) { PasswordScheme = scheme, LoginNames = hasLoginNames ? [] : null });
        file.Refresh();
        return file;
    }
}
