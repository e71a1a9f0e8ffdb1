using MailCluster.Admin.Commands;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Commands;

/// <summary>Tells the user of the backup and restore commands what they mean for the object store.</summary>
internal static class ObjectNotices
{
    public static void AfterBackup(Terminal terminal, StoreOptions store)
    {
        if (store.Objects is { } objects)
        {
            terminal.Line(FormattableString.Invariant(
                $"The backup does not contain the large messages, which are objects in {objects.Location}. They are ")
                + FormattableString.Invariant(
                    $"kept for {objects.BackupRetention.TotalDays:0.#} days, so restore the backup within that time."));
        }
    }

    public static void AfterRestore(Terminal terminal, StoreOptions store)
    {
        if (store.Objects is not null)
        {
            terminal.Line(
                "This store only reads objects for now. If it replaces the previous store, run \"mailcluster store "
                + "claim\" once a node is running. Do not run that in a trial restore.");
        }

        terminal.Line("If this is only a trial, set Restore.Trial first, or the node sends the queued mail again.");
    }
}
