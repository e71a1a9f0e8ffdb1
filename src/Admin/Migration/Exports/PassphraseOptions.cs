using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Gets the passphrase of an export. It is never an argument, because other users can list those.</summary>
internal sealed class PassphraseOptions
{
    private readonly Option<bool> _secrets = new("--with-secrets")
    {
        Description = "Includes passwords, second factors, tokens and keys, and asks for the export's passphrase",
    };

    private readonly Option<string?> _file = new("--passphrase-file")
    {
        Description = "Reads the passphrase from this file, or from standard input for -. Implies --with-secrets",
    };

    public void AddTo(Command command)
    {
        command.Add(_secrets);
        command.Add(_file);
    }

    public bool AreGiven(ParseResult arguments) =>
        arguments.GetValue(_secrets) || arguments.GetValue(_file) is not null;

    /// <param name="isNew">Asks twice, because a typing error would make the secrets unreadable.</param>
    /// <returns>Null if no secrets are wanted.</returns>
    public string? Read(ParseResult arguments, Terminal terminal, bool isNew)
    {
        if (!AreGiven(arguments))
        {
            return null;
        }

        var passphrase = arguments.GetValue(_file) switch
        {
            null => Ask(terminal, isNew),
            "-" => terminal.ReadLine(),
            var path => ReadFile(path),
        };
        return passphrase is not null && ExportKey.IsValid(passphrase) ? passphrase : throw new CommandException(
            ExitCode.Usage,
            $"The passphrase needs {ExportKey.PassphraseLengthMin} to {ExportKey.PassphraseLengthMax} characters. "
            + "Type it at a terminal, or use --passphrase-file.");
    }

    private static string? Ask(Terminal terminal, bool isNew)
    {
        var typed = terminal.Secret("Passphrase:");
        return !isNew || typed == terminal.Secret("Repeat the passphrase:")
            ? typed
            : throw new CommandException(ExitCode.Usage, "The two passphrases differ.");
    }

    private static string? ReadFile(string path)
    {
        try
        {
            return File.ReadLines(path).FirstOrDefault();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandException(ExitCode.NoInput, $"The passphrase cannot be read: {fault.Message}");
        }
    }
}
