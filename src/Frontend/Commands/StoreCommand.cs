using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Mailboxes.ObjectStorage;
using MailCluster.Frontend.Options;
using MailCluster.Storage;
using MailCluster.Storage.History;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Frontend.Commands;

/// <summary>The "store" commands. Only "accept-restore" runs while no node has the store open.</summary>
internal static class StoreCommand
{
    public static Command Make(Terminal terminal)
    {
        var command = new Command("store", "Maintains the store: moves and audits bodies, and accepts a restore");
        new BodyCommands(terminal).AddTo(command);
        command.Add(AcceptRestore(terminal));
        return command;
    }

    private static Command AcceptRestore(Terminal terminal)
    {
        var config = new Option<string?>("--config")
        {
            Description = $"The node's configuration file. Default: {AdminTarget.ConfigVariable}.",
        };
        var data = new Option<string?>("--data") { Description = "The data directory; overrides Node.DataDirectory." };
        var command = new Command(
            "accept-restore",
            "Lets nodes start again after the database was restored to an earlier state. It gives every folder a new "
            + "UIDVALIDITY and raises every mailbox's message counter, so that no id is reused. Mail clients then "
            + "download their folders again.")
        {
            config, data,
        };
        command.SetExamples("store accept-restore --config /etc/mailcluster/mailcluster.json");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var options = ConfigurationLoader.Load(
                AdminTarget.ConfigurationOf(arguments.GetValue(config)), arguments.GetValue(data)).Options;
            try
            {
                var mailboxes = options.Store.Kind == StoreKind.PostgreSql
                    ? await PostgresHistory.AcceptAsync(
                        options.Store.ConnectionString, options.Node.DataDirectory, TimeProvider.System,
                        cancellationToken)
                    : SqliteMailStore.AcceptRestore(options.Node.DataDirectory, TimeProvider.System);
                terminal.Line(string.Create(
                    CultureInfo.InvariantCulture,
                    $"The restore is accepted: {mailboxes} mailboxes will skip the message ids issued since the "
                    + $"backup. You can now start the nodes."));
                terminal.Line(ErasurePause.Notice);
                ObjectNotices.AfterRestore(terminal, options.Store);
            }
            catch (StoreOpenException refusal)
            {
                throw new CommandException(ExitCode.Refused, refusal.Message);
            }
        });
        return command;
    }
}
