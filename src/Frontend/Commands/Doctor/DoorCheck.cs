using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Doors;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Lets this machine's node test the old servers of each door.</summary>
internal static class DoorCheck
{
    public const string Name = "doors";

    public static async Task<List<Finding>> RunAsync(
        DoctorContext context, StoreInspection? store, CancellationToken cancellationToken)
    {
        try
        {
            var doors = store is null ? [] : await new DoorStore(store).ListAsync(cancellationToken);
            if (doors.Count == 0)
            {
                return [];
            }

            using var node = context.ConnectToNode();
            List<Finding> findings = [];
            foreach (var domain in doors.SelectMany(static door => door.FirstDomains.Take(1)))
            {
                var view = await DoorCommand.CheckAsync(node, domain, cancellationToken);
                findings.AddRange(view.Servers.Select(server => Judge(context, domain, server)));
            }

            return findings;
        }
        catch (Exception e) when (e is StoreUnavailableException or CommandException)
        {
            return [Finding.Skipped(Name, $"The doors were not tested: {e.Message}", "Start the node first.")];
        }
    }

    private static Finding Judge(DoctorContext context, string domain, DoorServerView server) => server.Problem is null
        ? Finding.Ok(server.Server, "The old server is ready for logins.")
        : Finding.Error(
            server.Server, $"The logins of its users fail temporarily. {server.Problem}",
            $"Repair the old server, or correct the door: {context.Hints.Command($"door set {domain} --imap URL")}");
}
