using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration.OldMail;

/// <summary>Starts imports from lists. No old server answers.</summary>
public sealed class OldMailCommandTests(OldMailCommandTests.Fixture node) : IClassFixture<OldMailCommandTests.Fixture>
{
    [Fact]
    public async Task Each_row_of_a_list_gets_its_server_or_the_reason_why_it_has_none()
    {
        var domain = await AddUsersAsync("a", "b", "c", "d", "e", "f");
        node.Dns.AddService($"_imaps._tcp.inside.{domain}", 0, 1, 993, $"imap.inside.{domain}");
        node.Dns.AddService($"_imaps._tcp.outside.{domain}", 0, 1, 993, "imap.other.test");
        node.Dns.Add($"imap.inside.{domain}", "127.0.0.3");
        node.Dns.Add("imap.other.test", "127.0.0.3");
        node.Dns.AddExchanger($"office.{domain}", 0, "office.mail.protection.outlook.com");
        var list = await WriteAsync($"""
            address;old address;password
            a@{domain};a@inside.{domain};one
            b@{domain};b@outside.{domain};two
            c@{domain};c@office.{domain};three
            d@{domain};d@silent.{domain};four
            e@{domain};e@gmail.com;five
            f@{domain};f@inside.{domain};six
            F@{domain};g@inside.{domain};seven
            nobody@{domain};n@inside.{domain};eight
            """);

        var run = await node.RunAsync("old-mail start-list --dry-run --json", list);

        Assert.Equal((ExitCode.Refused, "6 of 8 rows were refused.\n"), (run.Code, run.Error));
        string[] expected =
        [
            $"imap.inside.{domain}:993", "name imap.other.test:993", "Microsoft", "was not found", "imap.gmail.com:993",
            "listed twice", "listed twice", "There is no user",
        ];
        foreach (var (text, row) in expected.Zip(JsonElement.Parse(run.Output).GetProperty("items").EnumerateArray()))
        {
            var shown = row.GetProperty("reason").GetString() ?? row.GetProperty("server").GetString();
            Assert.Contains(text, shown, StringComparison.Ordinal);
        }

        await node.RefusedAsync("has not imported", $"old-mail show a@{domain}");
    }

    [Fact]
    public async Task A_repeated_list_skips_the_running_imports_and_starts_the_stopped_ones()
    {
        var domain = await AddUsersAsync("a", "b");
        var list = await WriteAsync($"address,password\na@{domain},old-secret\nb@{domain},old-secret\n");

        // An import stays active while its server does not answer.
        using var silent = new TcpListener(IPAddress.Parse("127.0.0.3"), 0);
        silent.Start();
        var start = $"old-mail start-list --server {silent.LocalEndpoint}";

        var first = await node.OkAsync(start, list);
        await node.OkAsync($"old-mail stop b@{domain}");
        Assert.Contains("State: stopped", await node.OkAsync($"old-mail show b@{domain}"), StringComparison.Ordinal);
        var second = await node.OkAsync(start, list);

        Assert.Equal(["started", "started"], ResultsOf(first));
        Assert.Equal(["running", "started"], ResultsOf(second));
        var listed = await node.OkAsync("old-mail list --json", domain);
        Assert.Equal(2, JsonElement.Parse(listed).GetArrayLength());
        Assert.DoesNotContain("old-secret", first + listed, StringComparison.Ordinal);
        await node.OkAsync($"old-mail stop a@{domain}");
        await node.OkAsync($"old-mail stop b@{domain}");

        static IEnumerable<string> ResultsOf(string output) =>
            output.TrimEnd('\n').Split('\n').Select(static line => line.Split('\t')[3]);
    }

    [Fact]
    public async Task A_plan_without_the_import_refuses_it()
    {
        var domain = await AddUsersAsync("a");
        var list = await WriteAsync($"address,password,server\na@{domain},x,imap.old.test\n");
        await node.OkAsync($"plan set {domain} --off import");
        await node.OkAsync($"user plan a@{domain} {domain}");

        var run = await node.RunAsync("old-mail start-list", list);

        Assert.Contains("may not import", run.Output, StringComparison.Ordinal);
        await node.RefusedAsync("may not import", $"old-mail start a@{domain} --from a@old.test");
        Assert.Contains("import: off", await node.OkAsync($"user switches a@{domain}"), StringComparison.Ordinal);
        await node.OkAsync($"user plan a@{domain} none");
        await node.OkAsync("old-mail start-list", list);
    }

    private async Task<string> AddUsersAsync(params string[] names)
    {
        var domain = $"{node.NewName()}.test";
        await node.OkAsync($"domain add {domain} --tenant {domain}");
        foreach (var name in names)
        {
            await node.OkAsync($"user add {name}@{domain} --password", ManagedNode.Password);
        }

        return domain;
    }

    private async Task<string> WriteAsync(string text)
    {
        var path = node.NewPath();
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.WriteAllTextAsync(path, text, TestContext.Current.CancellationToken);
        return path;
    }

    public sealed class Fixture() : ManagedNode(isCluster: false)
    {
        protected override void Configure(Dictionary<string, string> settings)
        {
            settings["Import:Enabled"] = "true";
            settings["Import:AllowedNetworks:0"] = "127.0.0.3/32";
        }
    }
}
