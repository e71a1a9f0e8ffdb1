using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Frontend.Options;

/// <summary>The backups from which the admin API and the console can restore a tenant or a mailbox.</summary>
internal sealed record RestoreOptions(string? Directory, ImmutableArray<RestoreDatabaseOptions> Databases)
{
    public static RestoreOptions None { get; } = new(null, []);

    public bool IsTrial { get; init; }

    public ObjectStoreOptions? BucketCopy { get; init; }

    public static RestoreOptions Read(OptionReader reader)
    {
        var options = new RestoreOptions(
            reader.OptionalText("Directory",
                "A directory with files that `mailcluster backup` wrote. The node's user must be able to read them."),
            reader.Sections("Databases", "[]", "Restored copies of a PostgreSQL database. They are only read.", [],
                RestoreDatabaseOptions.Read))
        {
            IsTrial = reader.Flag("Trial", false,
                "Runs a restored copy beside the live store: the node sends no mail or webhook, orders no "
                + "certificate, syncs no directory and changes no object. It is implied if Store.Objects.ReadOnly is "
                + "set and the database does not own the bucket."),
            BucketCopy = reader.Section("BucketCopy",
                "A copy of the bucket, in which `restore-backup --use-bucket-copy` looks for lost objects. It is only "
                + "read.",
                ObjectOptions.ReadCopy),
        };
        if (options.Databases.DistinctBy(static database => database.Name).Count() < options.Databases.Length)
        {
            reader.Fault("Databases", "a different Name for each database");
        }

        return options;
    }
}

internal sealed record RestoreDatabaseOptions(string Name, string ConnectionString)
{
    public static RestoreDatabaseOptions Read(OptionReader reader)
    {
        foreach (var key in (ReadOnlySpan<string>)["Name", "ConnectionString"])
        {
            if (!reader.IsSet(key))
            {
                reader.Fault(key, "a text (this setting is required)");
            }
        }

        return new(
            reader.Text("Name", "", "The name under which the copy is offered.", "none (required)"),
            reader.Text("ConnectionString", "", "The Npgsql connection string or URI of the copy.", "none (required)"));
    }
}
