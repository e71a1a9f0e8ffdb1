using System.CommandLine;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Commands;
using MailCluster.Storage;

namespace MailCluster.Import.Commands;

/// <summary>The options of "import users" that write links or passwords for the new users to a file.</summary>
internal sealed class AccessFile
{
    private readonly Option<string?> _access =
        OnboardingCommands.AccessOption("What new users without a password get, in --access-file");

    private readonly Option<string?> _path = new("--access-file")
    {
        Description = "A new CSV file for the links or passwords of --access; only its owner can read it",
    };

    public void AddTo(Command command)
    {
        command.Add(_access);
        command.Add(_path);
        command.Validators.Add(result =>
        {
            if (result.GetResult(_access) is null != result.GetResult(_path) is null)
            {
                result.AddError("Give --access and --access-file together.");
            }
        });
    }

    public bool IsWanted(ParseResult arguments) => arguments.GetValue(_path) is not null;

    /// <summary>Fails before the import if the file cannot be written, or if the node refuses the access.</summary>
    public async Task CheckAsync(ParseResult arguments, AdminClient client, CancellationToken cancellationToken)
    {
        var path = arguments.GetValue(_path)!;
        if (Path.Exists(path))
        {
            throw new CommandException(ExitCode.Usage, $"{path} exists already. Choose another --access-file.");
        }

        _ = await OnboardingCommands.GrantAsync(client, new([], arguments.GetValue(_access)!), cancellationToken);
        Write(path, "");
        File.Delete(path);
    }

    public async Task WriteAsync(
        ParseResult arguments, Terminal terminal, AdminClient client, IReadOnlyList<string> users,
        CancellationToken cancellationToken)
    {
        var (path, request) = (arguments.GetValue(_path)!, new AccessRequest(users, arguments.GetValue(_access)!));
        var list = await OnboardingCommands.GrantAsync(client, request, cancellationToken);
        Write(path, list.ToCsv());
        terminal.Error.WriteLine($"The access of {list.Items.Count} users was written to {path}.");
        OnboardingCommands.FailIfSkipped(list.Skipped);
    }

    private static void Write(string path, string text)
    {
        try
        {
            PrivateFile.Write(path, text);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandException(ExitCode.Usage, $"{path} cannot be written: {exception.Message}");
        }
    }
}
