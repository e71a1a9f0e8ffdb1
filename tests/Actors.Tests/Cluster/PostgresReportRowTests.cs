using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Postgres.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

public sealed class PostgresReportRowTests() : StoreSuite(new PostgresEngine())
{
    private static readonly NodeReport Report = new(7, "192.0.2.1", "digest");

    private PostgresEngine Database => (PostgresEngine)Engine;

    private NodeReports Reports => ((PostgresMailStore)Store).Reports;

    [Fact]
    public async Task A_report_ends_with_its_incarnation_and_a_node_without_a_lease_is_left_out()
    {
        await MigrateFromAsync("node_reports");
        await using var other = await Database.OpenPostgresAsync(Time, "b");
        await Database.ExecuteAsync("UPDATE node SET state = 1");
        Assert.Null(Assert.Single(await other.Reports.ListOthersAsync(Token)).Report);
        foreach (var report in (NodeReport[])[Report, new(null, "", null)])
        {
            await Reports.WriteAsync(report, Token);
            Assert.Equal(report, Assert.Single(await other.Reports.ListOthersAsync(Token)).Report);
        }

        await Database.ExecuteAsync("UPDATE node SET incarnation = nextval('incarnation') WHERE name = 'a'");
        Assert.Null(Assert.Single(await other.Reports.ListOthersAsync(Token)).Report);
        await Database.ExecuteAsync("UPDATE node SET lease_until = now() - interval '1 s' WHERE name = 'a'");
        Assert.Empty(await other.Reports.ListOthersAsync(Token));
    }

    [Fact]
    public async Task Only_a_changed_report_is_written_and_its_commit_does_not_wait_for_the_disk()
    {
        await Database.ExecuteAsync("""
            CREATE TABLE seen (mode text);
            GRANT ALL ON seen TO PUBLIC;
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN INSERT INTO seen VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER note AFTER UPDATE ON node INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()
            """);

        await Reports.WriteAsync(Report, Token);
        await Reports.WriteAsync(Report, Token);

        Assert.Equal(["off"], await Database.QueryAsync("SELECT mode FROM seen"));
    }
}
