using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Tests;

/// <summary>Plays short scenarios against a scripted SMTP server and a scripted POP3 server.</summary>
internal sealed class ScriptedRun : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-run-");

    public ScriptedRun()
    {
        Smtp = new ScriptedServer("220 ready", line => Override(line) ?? SmtpReply(line));
        Pop3 = new ScriptedServer("+OK", line => Override(line) ?? "+OK 0 0");
    }

    public ScriptedServer Smtp { get; }

    public ScriptedServer Pop3 { get; }

    /// <summary>Returns another reply to a line, or null for the usual one.</summary>
    public Func<string, string?> Override { get; set; } = _ => null;

    public static Task<LoadResult> PlayAsync(LoadWishes options) =>
        LoadRun.PlayAsync(options, Xunit.TestContext.Current.CancellationToken);

    /// <param name="keys">Further keys of the scenario, each followed by a comma.</param>
    public LoadWishes Options(string clients, string keys = "", string host = "127.0.0.1") => new()
    {
        Scenario = ScenarioFile.Parse($$"""
            {
              "duration": "400ms", "check": false, {{keys}}
              "targets": [{ "smtp": "{{host}}:{{Smtp.Endpoint.Port}}", "pop3": "{{host}}:{{Pop3.Endpoint.Port}}" }],
              "users": { "count": 6, "tenants": 2, "make": false, "password": "secret-{0}" },
              "sizes": { "histogram": [[100, 1]] },
              "clients": [{{clients}}]
            }
            """, "test"),
        LedgerPath = Path.Combine(_folder.FullName, $"{Guid.NewGuid():N}.ledger"),
        Settling = TimeSpan.Zero,
        CheckPatience = TimeSpan.Zero,
    };

    public void Dispose()
    {
        Smtp.Dispose();
        Pop3.Dispose();
        _folder.Delete(recursive: true);
    }

    private static string? SmtpReply(string line) => line.Split(' ')[0] switch
    {
        "EHLO" or "MAIL" or "RCPT" or "." => "250 ok",
        "DATA" => "354 go on",
        "QUIT" => "221 bye",
        _ => null,
    };
}
