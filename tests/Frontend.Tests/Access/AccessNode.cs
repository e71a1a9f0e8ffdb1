using MailCluster.Admin.Access.Tokens;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Commands;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

/// <summary>A node with its own DNS server, a public listener and a clock that tests can move.</summary>
public sealed class AccessNode : IAsyncLifetime
{
    public const string Password = "correct horse";

    private readonly MovableClock _clock = new();

    public AccessNode() => Running = new RunningNode
    {
        Resolver = Dns.EndPoint,
        Time = _clock,
        Settings = { ["Web:Bindings:0:Endpoint"] = "127.0.0.1:0", ["Web:Bindings:0:Tls"] = "None" },
    };

    public LoopbackDns Dns { get; } = new();

    public RunningNode Running { get; }

    public DateTimeOffset Now => _clock.GetUtcNow();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => Running.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        await Running.DisposeAsync();
        await Dns.DisposeAsync();
    }

    public void Move(TimeSpan by) => _clock.Offset += by;

    /// <summary>Runs a command with the given token, or else with the token file.</summary>
    public async Task<(int Code, string Output, string Error)> RunAsync(string line, string? token = null)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var file = token is null ? Running.TokenFile : Path.Combine(Running.DataDirectory, "other.token");
        if (token is not null)
        {
            await File.WriteAllTextAsync(file, token, Cancelled);
        }

        var code = await CommandLine.RunAsync(
            [.. line.Split(' '), "--url", Running.Url.ToString(), "--token-file", file],
            new Terminal(TextReader.Null, output, error, isInteractive: false));
        return (code, output.ToString(), error.ToString());
    }

    /// <summary>Returns the output of a command that must succeed.</summary>
    public async Task<string> OkAsync(string line, string? token = null)
    {
        var (code, output, error) = await RunAsync(line, token);
        Assert.True(code == 0, $"{line}: {error}");
        return output.Trim();
    }

    /// <summary>Asserts that the node refuses a command with this text.</summary>
    public async Task RefusedAsync(string line, string? token, string text)
    {
        var (code, _, error) = await RunAsync(line, token);
        Assert.True(code != 0 && error.Contains(text, StringComparison.Ordinal), $"{line}: {code} {error}");
    }

    /// <summary>Adds a tenant with this domain and the user ann, and returns a token of the tenant.</summary>
    public async Task<string> AddTenantAsync(string domain)
    {
        await Get<DomainOperations>().AddAsync(Caller.Host, new(domain), Cancelled);
        await Get<UserOperations>().AddAsync(Caller.Host, new($"ann@{domain}", Password), Cancelled);
        return (await Get<TokenOperations>().AddAsync(Caller.Host, new("own", domain), Cancelled)).Value!.Token!;
    }

    internal T Get<T>()
        where T : notnull => Running.Node.Services.GetRequiredService<T>();

    private sealed class MovableClock : TimeProvider
    {
        public TimeSpan Offset { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Offset;
    }
}
