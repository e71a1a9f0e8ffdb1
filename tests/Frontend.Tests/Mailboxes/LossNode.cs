using MailCluster.Actors.Jobs;
using MailCluster.Admin.Mailboxes.Repair;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Frontend.Wiring;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Sweeps;
using MailCluster.Testing;
using MailKit.Net.Pop3;
using MailKit.Security;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Mailboxes;

public sealed class SqliteLossNode() : LossNode(isCluster: false, keepsRemoved: true);

public sealed class SqliteErasingLossNode() : LossNode(isCluster: false, keepsRemoved: false);

public sealed class PostgresLossNode() : LossNode(isCluster: true, keepsRemoved: true);

public sealed class PostgresErasingLossNode() : LossNode(isCluster: true, keepsRemoved: false);

/// <summary>A node whose objects are files that a test can take away and put back.</summary>
public abstract class LossNode(bool isCluster, bool keepsRemoved) : ManagedNode(isCluster, hasMasterKey: true)
{
    private const string Away = ".away";

    private string _bucket = "";

    public bool KeepsRemoved => keepsRemoved;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Returns a text that is large enough to become an object.</summary>
    public static string Large(string subject) => string.Join("\r\n", Enumerable.Repeat($"{subject} and so on", 6000));

    /// <summary>Returns the body of the mailbox's newest message.</summary>
    public async Task<long> NewestBodyAsync(string domain, string user = "ann")
    {
        var found = await SqlAsync(
            """
            SELECT CAST(body AS text) FROM message WHERE mailbox = (SELECT a.id FROM account a
            JOIN domain d ON d.id = a.domain WHERE d.name = $1 AND a.folded = $2) ORDER BY number DESC LIMIT 1
            """,
            domain, user);
        return long.Parse(found[0], System.Globalization.CultureInfo.InvariantCulture);
    }

    /// <summary>Takes the object away, without confirming the loss.</summary>
    public async Task HideAsync(long body)
    {
        await Until.TrueAsync(() => FilesOf(body, "").Length == 1);
        var file = FilesOf(body, "")[0];
        File.Move(file, file + Away);
    }

    public async Task LoseAsync(long body)
    {
        await HideAsync(body);
        _ = await RunAsync("store audit --restart --confirm-losses");
    }

    /// <summary>Puts the object back, and lets the audit find it.</summary>
    public async Task MendAsync(long body)
    {
        var file = FilesOf(body, Away)[0];
        File.Move(file, file[..^Away.Length]);
        _ = await RunAsync("store audit --restart");
    }

    /// <summary>Runs the job that renews repaired messages until it wants to wait for its interval.</summary>
    public Task RenewAsync(int keptDays = 35) =>
        RunAsync(Service<MessageRenewal>().CreateJob(TimeSpan.FromDays(keptDays)));

    /// <summary>Erases all removed messages and unused bodies at once, and the users that are due.</summary>
    public async Task SweepAsync()
    {
        await SqlAsync("UPDATE message SET removed = 1 WHERE removed IS NOT NULL");
        foreach (var name in (string[])["terminated-tenants", "removed-users", "removed-messages"])
        {
            await RunAsync(Running.Node.Services.GetJobs().Single(job => job.Name == name));
        }

        // The node's own store would keep a body for ten minutes after a download.
        var own = (SealedBodyStore)Running.Node.Store.Bodies;
        var time = TimeProvider.System;
        var bodies = new SealedBodyStore(own, own.Rows, own.Secrets, own.Inline, default, time, NullLogger.Instance);
        _ = bodies.Reader;
        var sweep = new BodySweep(bodies, new(default, default, UnreferencedFor: default, default, default), time);
        for (var isMore = true; isMore;)
        {
            (isMore, _) = await own.Rows.Engine.WriteAsync(sweep.DeleteUnreferencedAsync, Token);
        }
    }

    public async Task<bool> HasBodyAsync(long body) =>
        await SqlAsync("SELECT 'body' FROM body WHERE id = $1", body) is [_];

    public async Task<Pop3Client> Pop3Async(string address)
    {
        var endpoint = Running.Node.Listeners.First(listener => listener.Binding == "pop3").Endpoint;
        var client = new Pop3Client { LocalEndPoint = TestClient.EndPoint };
        await client.ConnectAsync(endpoint.Address.ToString(), endpoint.Port, SecureSocketOptions.None, Token);
        await client.AuthenticateAsync(new SaslMechanismPlain(address, Password), Token);
        return client;
    }

    public Task<JmapClient> JmapAsync(string address)
    {
        var endpoint = Running.Node.Listeners.First(listener => listener.Binding == "web").Endpoint;
        return new JmapClient(new($"http://{endpoint}"), address, Password).ConnectAsync();
    }

    protected override void Configure(Dictionary<string, string> settings)
    {
        _bucket = Directory.CreateDirectory(NewPath()).FullName;
        settings["Store:Objects:Directory"] = _bucket;
        settings["Store:Objects:CacheSize"] = "0";
        settings["Quota:KeepRemovedMessages"] = keepsRemoved ? "1.00:00:00" : "00:00:00";
        settings["Pop3:LoginType"] = "PlainTextLogin";
        settings["Jmap:Enabled"] = "true";
        settings["Jmap:AllowPlainHttp"] = "true";
    }

    private static async Task RunAsync(Job job)
    {
        for (var step = JobStep.More(); step.IsMore || step.Wait < job.Interval;)
        {
            step = await job.Batch(step.Position, Token);
        }
    }

    private string[] FilesOf(long body, string ending) =>
        Directory.GetFiles(_bucket, FormattableString.Invariant($"*-{body:x}{ending}"), SearchOption.AllDirectories);
}
