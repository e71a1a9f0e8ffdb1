using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>A copy of a store from the folder Stored, with the settings of a node that opens it.</summary>
internal sealed class ReleasedStore : IDisposable
{
    public Workplace Workplace { get; } = new();

    public NodeSettings Settings { get; private set; } = null!;

    /// <param name="store">"postgres", or the name of an archive, such as "sqlite".</param>
    public async Task LoadAsync(string version, string store)
    {
        if (store == "postgres")
        {
            Settings = await StoredDataTests.LoadDatabaseAsync(Workplace, version);
            return;
        }

        StoredDataTests.Unpack(version, store, store == "sealed" ? Workplace.Folder : Workplace.DataDirectory);
        Settings = new(Workplace) { SeedUsers = 0 };
    }

    /// <summary>Returns the report of "upgrade check".</summary>
    public JsonNode Check(int exitCode)
    {
        ToolResult result = Tool.Try(
            Programs.MailCluster, null, "upgrade", "check", "--json", "--config", Settings.WriteConfiguration());
        Assert.True(result.ExitCode == exitCode, result.Output);
        return JsonNode.Parse(result.Output)!;
    }

    /// <summary>Runs statements on either engine, and returns the first value.</summary>
    public string Sql(string sql)
    {
        if ((string?)Settings.Root["Store"]?["ConnectionString"] is { } connection)
        {
            string database = new NpgsqlConnectionStringBuilder(connection).Database!;
            return $"{PostgresServer.Shared.ExecuteAsync(sql, database).GetAwaiter().GetResult()}";
        }

        string file = Path.Combine(Workplace.DataDirectory, "mailcluster.db");
        string translated = sql.Replace("bytea", "BLOB", StringComparison.Ordinal);
        return Tool.Run("sqlite3", "-cmd", ".timeout 30000", file, translated).Trim();
    }

    public void Dispose() => Workplace.Dispose();
}
