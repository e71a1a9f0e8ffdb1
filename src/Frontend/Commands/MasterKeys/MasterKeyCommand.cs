using System.CommandLine;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Options;
using MailCluster.Storage;

namespace MailCluster.Frontend.Commands.MasterKeys;

/// <summary>The "master-key" commands. They open the store themselves, so that no key crosses the network.</summary>
internal sealed class MasterKeyCommand(Terminal terminal, TimeProvider time)
{
    private readonly Option<string?> _config = new("--config")
    {
        Description = $"The node's configuration file. Default: {AdminTarget.ConfigVariable}.",
    };

    private readonly Option<string?> _data = new("--data")
    {
        Description = "The data directory; overrides Node.DataDirectory.",
    };

    public static Command Make(Terminal terminal, TimeProvider time)
    {
        var commands = new MasterKeyCommand(terminal, time);
        return new Command("master-key", "Manages the key that encrypts the secrets in the store")
        {
            commands.Create(),
            commands.OnStore(
                "status", "Shows which key the store needs, and how many secrets are encrypted",
                static (keys, _, stop) => keys.ShowAsync(stop)),
            commands.OnStore(
                "rotate", "Replaces the master key of a stopped single node with a new one",
                static (keys, _, stop) => keys.RotateAsync(stop)),
            commands.Add(),
            commands.OnStore(
                "retire", "Ends a rotation: afterwards only the key in Store.MasterKeyFile opens the store",
                static (keys, _, stop) => keys.RetireAsync(stop)),
            commands.Discard(),
        };
    }

    private static Argument<string> KeyFile(string description)
    {
        var file = new Argument<string>("file") { Description = description };
        file.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value.Length: 0 }])
            {
                result.AddError("The file name is empty.");
            }
        });
        return file;
    }

    private static async Task ExplainAsync(Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (DataDirectoryInUseException)
        {
            throw new CommandException(
                ExitCode.Refused, "A node is using the store. Stop it, and run the command again.");
        }
        catch (StoreOpenException refusal)
        {
            throw new CommandException(ExitCode.Refused, refusal.Message);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StoreUnavailableException)
        {
            throw new CommandException(ExitCode.System, e.Message);
        }
    }

    private Command Create()
    {
        var file = KeyFile("The file to write; it must not exist");
        var command = new Command("create", "Writes a new master key to a file") { file };
        command.SetExamples("master-key create /etc/mailcluster/master.key");
        command.SetAction((arguments, _) => ExplainAsync(() =>
        {
            var path = Path.GetFullPath(arguments.GetRequiredValue(file));
            terminal.Line($"Wrote the master key {MasterKeyFiles.Create(path).Id} to {path}.");
            terminal.Line("Make it readable for the node's user, and name it in Store.MasterKeyFile on every node.");
            terminal.Line(MasterKeyFiles.KeepACopy);
            return Task.CompletedTask;
        }));
        return command;
    }

    private Command Add()
    {
        var file = KeyFile("A file that \"master-key create\" wrote");
        var command = OnStore(
            "add", "Begins a rotation: lets a second key open the store too",
            (keys, arguments, stop) => keys.AddAsync(arguments.GetRequiredValue(file), stop), " new.key");
        command.Add(file);
        return command;
    }

    private Command Discard()
    {
        var yes = new Option<bool>("--yes", "-y") { Description = "Deletes without asking; required in scripts" };
        var loseMail = new Option<bool>("--lose-mail")
        {
            Description = "Also gives up the messages that are encrypted under the lost key",
        };
        var losePasswords = new Option<bool>("--lose-passwords")
        {
            Description = "Also gives up the passwords that are sealed under the lost key",
        };
        var command = OnStore(
            "discard", "Deletes the secrets that cannot be decrypted, so that nodes start again after the key was lost",
            (keys, arguments, stop) => keys.DiscardAsync(
                arguments.GetValue(yes), arguments.GetValue(loseMail), arguments.GetValue(losePasswords), stop));
        command.Add(yes);
        command.Add(loseMail);
        command.Add(losePasswords);
        return command;
    }

    private Command OnStore(
        string name, string description, Func<MasterKeyMaintenance, ParseResult, CancellationToken, Task> run,
        string exampleArguments = "")
    {
        var command = new Command(name, description) { _config, _data };
        command.SetExamples($"master-key {name}{exampleArguments} --config /etc/mailcluster/mailcluster.json");
        command.SetAction((arguments, cancellationToken) =>
        {
            var options = ConfigurationLoader.Load(
                AdminTarget.ConfigurationOf(arguments.GetValue(_config)), arguments.GetValue(_data)).Options;
            return ExplainAsync(() => run(new(options, terminal, time), arguments, cancellationToken));
        });
        return command;
    }
}
