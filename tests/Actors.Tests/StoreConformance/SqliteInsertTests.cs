using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class SqliteInsertTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(49)]
    [InlineData(50)]
    [InlineData(123)]
    public async Task Every_row_of_an_insert_gets_its_own_values_and_replaces_an_existing_row(int count)
    {
        using var database = Database.OpenInMemory();
        database.Execute("CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT)");
        var session = new SqliteQueries(database);
        (long Id, string Name)[] rows = [.. Enumerable.Range(0, count).Select(id => ((long)id, $"new {id}"))];
        foreach (var (id, _) in rows.Where(row => row.Id % 7 == 0))
        {
            await session.RunAsync("INSERT INTO item VALUES ($1, 'old')", id);
        }

        await session.InsertAsync(
            "item",
            [new("id", Array.ConvertAll(rows, row => row.Id)), new("name", Array.ConvertAll(rows, row => row.Name))],
            "ON CONFLICT (id) DO UPDATE SET name = excluded.name");

        var stored = await session.ListAsync(
            "SELECT id, name FROM item ORDER BY id", row => (row.Number(0), row.Text(1)));
        Assert.Equal(rows, stored.ToArray());
    }
}
