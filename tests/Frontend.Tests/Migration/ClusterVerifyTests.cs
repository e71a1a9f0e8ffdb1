using Xunit;
using static MailCluster.Frontend.Tests.Migration.TenantMove;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>Plants differences between two clusters.</summary>
[Collection(nameof(TwoClusters))]
public sealed class ClusterVerifyTests(TwoClusters clusters)
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task Differences_are_reported_and_one_that_no_pass_corrects_reopens_the_old_mailbox()
    {
        var (from, to) = (clusters.Sqlite, clusters.Postgres);
        var d = await from.AddTenantAsync();
        await from.AppendAsync($"ann@{d}", "Work", ["first"], keywords: ["later"]);
        await DeliverAsync(from, $"ann@{d}", $"bob@{d}");
        var move = await new TenantMove(from, to, d).BeginAsync();
        var verify = $"{move.Command.Replace("move run", "move verify", StringComparison.Ordinal)} {d} --content";
        foreach (var copied in Directory.GetFiles(move.Export, "*:2,*", SearchOption.AllDirectories))
        {
            File.SetLastWriteTimeUtc(copied, DateTime.UnixEpoch.AddYears(56));
        }

        await move.PassAsync();
        await to.OkAsync(verify);
        await from.AppendAsync($"ann@{d}", "Work", ["second"]);
        await from.OkAsync($"user reply ann@{d} --text Away");
        await from.OkAsync($"user add hired@{d}");
        await to.SqlAsync(
            "UPDATE message SET flags = 4 WHERE keywords <> 0 AND mailbox IN "
            + "(SELECT a.id FROM account a JOIN domain d ON d.id = a.domain WHERE d.name = $1)", d);

        var report = (await to.RunAsync(verify)).Output;
        await to.RefusedAsync("Unexplained differences: 1.", $"{move.Command} ann@{d} --finish");

        Assert.All(
            ["missing: user hired@", "missing: setting automatic", "missing: message Work", "different: flags Work"],
            line => Has(line, report));
        Has("\tmoving\t", await to.OkAsync($"move status ann@{d}"));
        (await from.LogInAsync($"ann@{d}")).Dispose();
        Has("closed for", await to.OkAsync($"{move.Command} ann@{d} --finish --accept-differences"));

        await from.OkAsync($"alias add late@{d} bob@{d}");
        Has("missing: setting aliases (late)", (await to.RunAsync(verify)).Output);
    }
}
