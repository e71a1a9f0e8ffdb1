using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using MailCluster.Frontend.Wiring;
using Xunit;

namespace MailCluster.Frontend.Tests.Cli;

/// <summary>Runs the real program as a separate process.</summary>
[Trait("Tier", "full")]
public sealed class ServeTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("mailcluster-serve-");

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Data => Path.Combine(_directory.FullName, "data");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_node_serves_until_sigterm_and_ends_with_0()
    {
        await using var node = await StartAsync("--data", Data);
        using var client = new HttpClient();

        Assert.Equal(HttpStatusCode.OK,
            (await client.GetAsync($"http://{node.Http}/health/ready", Cancelled)).StatusCode);
        Assert.Equal(0, await node.StopAsync(Cancelled));
        Assert.False(File.Exists(node.ReadyFile));
    }

    [Fact]
    public async Task The_demo_commands_send_and_read_a_message_and_are_stable()
    {
        string[] lines;
        await using (var first = await StartAsync("--data", Data, "--demo"))
        {
            lines = await DemoLinesAsync(first);
            Assert.Equal(2, lines.Length);
            var sent = await ShellAsync(lines[0]);
            var read = await ShellAsync(lines[1]);

            Assert.Equal(0, sent.Code);
            Assert.Equal(0, read.Code);
            Assert.Contains("\r\n\r\nIt works.\r\n", read.Output, StringComparison.Ordinal);
            Assert.Equal(0, await first.StopAsync(Cancelled));
        }

        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Combine(Data, "demo.txt")));
        await using var second = await StartAsync("--data", Data, "--demo");
        var again = await DemoLinesAsync(second);
        Assert.Equal(lines[1].Split(' ')[^1], again[1].Split(' ')[^1]);
        Assert.Contains("It works.", (await ShellAsync(again[1])).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_demo_prints_the_address_of_the_console_and_logins_that_stay_the_same()
    {
        string[] logins = [];
        foreach (var isFirst in (bool[])[true, false])
        {
            await using var node = await StartAsync("--data", Data, "--demo");
            await DemoLinesAsync(node);
            var url = node.Output.Single(line => line.Contains("/console", StringComparison.Ordinal)).Split(' ')[^1];
            string[] shown = [.. node.Output.Where(line => line.Contains(" administrator", StringComparison.Ordinal))];
            Assert.Equal(2, shown.Length);
            Assert.Equal(isFirst ? shown : logins, logins = shown);
            var words = shown[1].Split('\t');

            var login = await ShellAsync(
                $"jar={Data}/cookies; token=$(curl -sS -c $jar {url}/login | grep -o 'name=\"token\" value=\"[^\"]*'); "
                + $"curl -sSL -b $jar -d \"name={words[0]}&password={words[1]}&token=${{token##*\\\"}}\" "
                + $"'{url}/login?do=login'; rm $jar");

            Assert.Contains("<h1>demo</h1>", login.Output, StringComparison.Ordinal);
            Assert.Equal(0, await node.StopAsync(Cancelled));
        }
    }

    [Fact]
    public async Task Users_are_seeded_once_each_with_a_salt_of_its_own()
    {
        await using (var first = await StartAsync("--data", Data, "--seed-users", "12"))
        {
            await first.LineAsync(line => line.StartsWith("Created 12 users", StringComparison.Ordinal), Cancelled);
            await first.StopAsync(Cancelled);
        }

        await using var second = await StartAsync("--data", Data, "--seed-users", "12");
        await second.LineAsync(line => line == "All 12 users already exist: nothing to do.", Cancelled);
        await second.StopAsync(Cancelled);

        var options = Frontend.Options.ConfigurationLoader.Load(null, Data).Options;
        await using var node = await Composition.OpenAsync(options, Stream.Null, TimeProvider.System);
        var users = await node.Store.Directory.ListAccountsAsync("example.test", null, 100, Cancelled);
        var seeded = users.Where(user => user.LocalPart.StartsWith("user", StringComparison.Ordinal)).ToList();
        Assert.Equal(12, seeded.Count);
        Assert.Equal(12, seeded.Select(user => Convert.ToHexString(user.Keys!.Salt.AsSpan())).Distinct().Count());
        Assert.True(Shared.Accounts.ScramSha256.Matches(seeded[11].Keys!, "pass0012"));
    }

    [Fact]
    public async Task A_second_node_on_the_same_data_is_refused()
    {
        await using var first = await StartAsync("--data", Data);

        var second = await RunAsync("serve", "--data", Data, "--config", Configuration());

        Assert.Equal(71, second.Code);
        Assert.Contains(Data, second.Error, StringComparison.Ordinal);
        await first.StopAsync(Cancelled);
    }

    [Fact]
    public async Task A_port_in_use_is_named()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        var result = await RunAsync("serve", "--data", Data, "--config",
            Configuration(((IPEndPoint)taken.LocalEndpoint).Port));

        Assert.Equal(71, result.Code);
        Assert.Contains(taken.LocalEndpoint.ToString()!, result.Error, StringComparison.Ordinal);
        Assert.Contains("in use", result.Error, StringComparison.Ordinal);
        Assert.Contains(":Endpoint in the configuration", result.Error, StringComparison.Ordinal);
        Assert.Contains("--port-offset", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", result.Output + result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invalid_certificate_is_reported()
    {
        var certificate = Path.Combine(_directory.FullName, "cert.pem");
        await File.WriteAllTextAsync(certificate, "no certificate", Cancelled);
        var config = Path.Combine(_directory.FullName, "tls.json");
        await File.WriteAllTextAsync(config, JsonSerializer.Serialize(new
        {
            MailCluster = new { Tls = new { Certificates = new[] { new { CertificateFile = certificate,
                KeyFile = certificate } } } },
        }), Cancelled);

        var result = await RunAsync("serve", "--data", Data, "--config", config);

        Assert.Equal(71, result.Code);
        Assert.Contains(certificate, result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_data_directory_that_cannot_be_made_is_named()
    {
        var file = Path.Combine(_directory.FullName, "file");
        await File.WriteAllTextAsync(file, "", Cancelled);

        var result = await RunAsync("serve", "--data", Path.Combine(file, "data"), "--config", Configuration());

        Assert.Equal(71, result.Code);
        Assert.Contains(file, result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invalid_configuration_creates_no_files()
    {
        var config = Path.Combine(_directory.FullName, "wrong.json");
        await File.WriteAllTextAsync(config, """{"MailCluster":{"Foo":1}}""", Cancelled);

        var result = await RunAsync("serve", "--data", Data, "--config", config);

        Assert.Equal(78, result.Code);
        Assert.Contains("MailCluster:Foo", result.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    private static async Task<string[]> DemoLinesAsync(ServingProcess node)
    {
        await node.LineAsync(line => line == "Ctrl-C stops it.", Cancelled);
        return [.. node.Output.Where(line => line.Contains("curl", StringComparison.Ordinal))];
    }

    private string Configuration(int smtpPort = 0)
    {
        var file = Path.Combine(_directory.FullName, "config.json");
        File.WriteAllText(file, JsonSerializer.Serialize(new
        {
            MailCluster = new
            {
                Smtp = new { Bindings = new[] { new { Name = "gateway", Endpoint = $"127.0.0.1:{smtpPort}" } } },
                Pop3 = new { Bindings = new[] { new { Name = "pop3s", Endpoint = "127.0.0.1:0", Tls = "Implicit" } } },
                Http = new { Endpoint = "127.0.0.1:0" },
                Web = new { Bindings = new[] { new { Endpoint = "127.0.0.1:0", Tls = "None" } } },
            },
        }));
        return file;
    }

    private Task<ServingProcess> StartAsync(params string[] arguments) =>
        ServingProcess.StartAsync(_directory.FullName, ["serve", "--config", Configuration(), .. arguments], Cancelled);

    private static async Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments)
    {
        using var process = Process.Start(ServingProcess.StartOf(arguments))!;
        return await EndOf(process);
    }

    private static async Task<(int Code, string Output, string Error)> ShellAsync(string line)
    {
        using var process = Process.Start(new ProcessStartInfo("sh", ["-c", line])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        return await EndOf(process);
    }

    private static async Task<(int Code, string Output, string Error)> EndOf(Process process)
    {
        var error = process.StandardError.ReadToEndAsync(Cancelled);
        var output = await process.StandardOutput.ReadToEndAsync(Cancelled);
        await process.WaitForExitAsync(Cancelled);
        return (process.ExitCode, output, await error);
    }
}
