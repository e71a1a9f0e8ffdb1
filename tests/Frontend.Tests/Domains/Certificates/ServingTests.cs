using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Tests.Setup;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Domains;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

/// <summary>Tests which certificate a name gets, and what that costs in reads and memory.</summary>
public sealed class ServingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Unknown_names_get_the_certificate_of_the_host_without_a_read()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.Get<StoredCertificates>().RefreshAsync(Token);
        Assert.Equal("CN=self-signed.test", (await rig.ServedAsync("")).Subject);
        await rig.RunAsync();
        var host = await rig.ServedAsync("");
        var reads = rig.Engine.Reads;

        for (var number = 0; number < 1000; number++)
        {
            Assert.Same(host, await rig.ServedAsync($"mail.stranger{number}.test"));
        }

        Assert.True(host.MatchesHostname(AcmeRig.Host));
        Assert.Equal((reads, 1), (rig.Engine.Reads, rig.Get<StoredCertificates>().LoadedCount));
    }

    [Fact]
    public async Task A_file_takes_precedence_and_its_names_are_not_ordered_again()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test", "mail", "autoconfig");
        await rig.RunAsync();
        var file = TestCertificate.Write(rig.Folder, "mail.a.test");

        await rig.RestartAsync(
            $"Tls:Certificates:0:CertificateFile={file.CertificateFile}", $"Tls:Certificates:0:KeyFile={file.KeyFile}");
        await rig.RunAsync();

        Assert.Equal("CN=mail.a.test", (await rig.ServedAsync("mail.a.test")).Issuer);
        Assert.Equal("CN=mail.a.test", (await rig.ServedAsync("unknown.test")).Issuer);
        Assert.Equal("CN=Mock CA", (await rig.ServedAsync("autoconfig.a.test")).Issuer);
        await rig.AssertStateAsync("mail.a.test", "file");
        Assert.Null(await rig.Get<CertificateOperations>().RenewAsync(Caller.Host, "a.test", Token));
        await rig.RunAsync();
        Assert.Equal(["autoconfig.a.test"], rig.Ca.Orders[^1].Names);
    }

    [Fact]
    public async Task Loaded_certificates_are_limited_and_each_is_read_once_while_it_stays_loaded()
    {
        await using var rig = await AcmeRig.StartAsync("Acme:MaxLoadedCertificates=3");
        string[] names = [.. Enumerable.Range(0, 6).Select(number => $"mail.d{number}.test")];
        foreach (var name in names)
        {
            await rig.AddDomainAsync(name[5..], "mail");
        }

        await rig.RunAsync();
        foreach (var name in names.Concat(names))
        {
            Assert.True((await rig.ServedAsync(name)).MatchesHostname(name));
            Assert.InRange(rig.Get<StoredCertificates>().LoadedCount, 1, 3);
        }

        var reads = rig.Engine.Reads;
        _ = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => rig.ServedAsync(names[0])));
        Assert.Equal(reads + 1, rig.Engine.Reads);
    }

    [Fact]
    public async Task During_a_store_outage_the_previous_certificate_is_served_and_reads_are_limited()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.RunAsync();
        var old = await rig.ServedAsync(AcmeRig.Host);
        Assert.Null(await rig.Get<CertificateOperations>().RenewAsync(Caller.Host, AcmeRig.Host, Token));
        await rig.RunAsync();
        rig.Engine.Gate = Task.FromException(new StoreUnavailableException("The database is down."));
        var reads = rig.Engine.Reads;

        Assert.Same(old, await rig.ServedAsync(AcmeRig.Host));
        Assert.Same(old, await rig.ServedAsync(AcmeRig.Host));
        Assert.Equal(reads + 1, rig.Engine.Reads);

        rig.Engine.Gate = Task.CompletedTask;
        rig.Clock.Now += TimeSpan.FromMinutes(1);
        Assert.NotEqual(old.SerialNumber, (await rig.ServedAsync(AcmeRig.Host)).SerialNumber);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task Certificates_follow_removed_and_renamed_domains(bool isPostgres)
    {
        await using var rig = await AcmeRig.StartAsync(isPostgres);
        foreach (var domain in (string[])["gone.test", "old.test", "kept.test"])
        {
            await rig.AddDomainAsync(domain, "mail");
        }

        await rig.RunAsync();
        Assert.True((await rig.ServedAsync("mail.gone.test")).MatchesHostname("mail.gone.test"));
        rig.Dns.Add("mail.new.old.test", AcmeRig.Here);

        await rig.Store.Directory.RemoveDomainAsync("gone.test", withUsers: true, Token);
        await rig.Engine.WriteAsync(
            session => session.RunAsync("UPDATE domain SET name = 'new.' || name, folded = 'new.' || folded"), Token);
        await rig.AddDomainAsync("kept.test");
        await rig.RunAsync();

        Assert.True((await rig.ServedAsync("mail.gone.test")).MatchesHostname(AcmeRig.Host));
        Assert.True((await rig.ServedAsync("mail.old.test")).MatchesHostname(AcmeRig.Host));
        Assert.True((await rig.ServedAsync("mail.new.old.test")).MatchesHostname("mail.new.old.test"));
        Assert.True((await rig.ServedAsync("mail.kept.test")).MatchesHostname("mail.kept.test"));
        Assert.Single(rig.OrdersFor("mail.kept.test"));
        Assert.Equal(
            ["kept.test", AcmeRig.Host, "new.kept.test", "new.old.test"],
            (await rig.ListAsync()).Items.Select(one => one.Subject));
    }

    [Fact]
    public async Task A_certificate_whose_key_was_discarded_is_ordered_again()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.RunAsync();
        await rig.Engine.WriteAsync(session => session.RunAsync("DELETE FROM certificate_key"), Token);

        await rig.RestartAsync();
        await rig.RunAsync();

        Assert.True((await rig.ServedAsync(AcmeRig.Host)).MatchesHostname(AcmeRig.Host));
    }

    [Fact]
    public async Task With_a_master_key_the_keys_are_stored_encrypted_and_served_after_a_restart()
    {
        await using var rig = await AcmeRig.StartAsync();
        var file = Path.Combine(rig.Folder, "master.key");
        await File.WriteAllTextAsync(file, MasterKey.Generate().FileText, Token);
        await rig.RestartAsync($"Store:MasterKeyFile={file}");
        await rig.RunAsync();
        var issued = (await rig.ServedAsync(AcmeRig.Host)).Thumbprint;

        await rig.RestartAsync($"Store:MasterKeyFile={file}");
        await rig.AddDomainAsync("a.test", "mail");
        await rig.RunAsync();

        var served = await rig.ServedAsync(AcmeRig.Host);
        Assert.True(served.HasPrivateKey && served.MatchesHostname(AcmeRig.Host));
        Assert.Equal(issued, served.Thumbprint);
        Assert.True((await rig.ServedAsync("mail.a.test")).MatchesHostname("mail.a.test"));
        var keys = await rig.Engine.ReadAsync(
            session => session.ListAsync(
                "SELECT private_key FROM certificate_key UNION ALL SELECT private_key FROM acme_account",
                row => row.Octets(0)),
            Token);
        Assert.Equal(3, keys.Length);
        Assert.All(keys, key => Assert.True(key.AsSpan().StartsWith(DataKey.Marker)));
    }

    [Fact]
    public async Task A_pending_domain_gets_no_certificate_until_it_is_active()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test");
        var tenant = (await rig.Store.Tenants.FindAsync("a.test", Token))!.Id;
        var claims = new DomainClaimStore(rig.Engine, rig.Clock);
        var claim = new DomainClaim(tenant, "a.test", "new.test", "proof", rig.Clock.Now);
        Assert.Equal(DirectoryChange.Done, await claims.AddAsync(claim, Token));
        rig.Dns.Add("mail.new.test", AcmeRig.Here);

        await rig.RunAsync();

        Assert.Empty(rig.OrdersFor("mail.new.test"));
        Assert.False((await rig.ServedAsync("mail.new.test")).MatchesHostname("mail.new.test"));
        await claims.ActivateAsync(claim, byHost: false, Token);
        await rig.RunAsync();
        Assert.True((await rig.ServedAsync("mail.new.test")).MatchesHostname("mail.new.test"));
    }

    [Fact]
    public async Task Requests_for_challenges_share_their_reads()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.RunAsync(TimeSpan.Zero);
        var gate = new TaskCompletionSource();
        rig.Engine.Gate = gate.Task;
        var reads = rig.Engine.Reads;

        var lookups = Enumerable.Range(0, 1000).Select(_ => rig.Get<OpenChallenges>().ListAsync()).ToList();
        gate.SetResult();

        Assert.All(await Task.WhenAll(lookups), open => Assert.Equal(AcmeRig.Host, Assert.Single(open).Name));
        Assert.InRange(rig.Engine.Reads - reads, 1, 2);
        await rig.RunAsync();
        Assert.Empty(await rig.Get<OpenChallenges>().ListAsync());
    }

    [Theory]
    [InlineData("acme-tls/1", "mail.a.test")]
    [InlineData("acme-tls/1 http/1.1", null)]
    [InlineData("http/1.1", null)]
    public async Task Only_a_hello_with_the_single_protocol_acme_tls_is_a_challenge(string protocols, string? name)
    {
        var hello = await HelloAsync(protocols);

        Assert.Equal(hello.Length, ClientHello.RecordSize(hello));
        Assert.Equal(name, ClientHello.ChallengedName(hello));
        for (var index = 0; index < hello.Length; index++)
        {
            Assert.Null(ClientHello.ChallengedName(hello.AsSpan(0, index)));
            byte[] damaged = [.. hello[..index], 0xFF, .. hello[(index + 1)..]];
            Assert.InRange(ClientHello.ChallengedName(damaged)?.Length ?? 0, 0, hello.Length);
        }
    }

    [Fact]
    public async Task An_ordinary_hello_that_arrives_in_pieces_is_passed_on_whole()
    {
        await using var rig = await AcmeRig.StartAsync();
        var hello = await HelloAsync("http/1.1");
        var pipe = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        await using var connection = new DefaultConnectionContext { Transport = new Loop(pipe.Reader, pipe.Writer) };
        byte[]? passed = null;

        var serving = rig.Get<AlpnChallenges>().InvokeAsync(
            connection, async next => passed = (await next.Transport.Input.ReadAsync(Token)).Buffer.ToArray());
        foreach (var piece in hello.Chunk(3))
        {
            _ = await pipe.Writer.WriteAsync(piece, Token);
        }

        await serving;
        Assert.Equal(hello, passed);
    }

    private static async Task<byte[]> HelloAsync(string protocols)
    {
        using var sent = new MemoryStream();
        await using var client = new SslStream(sent);
        var offered = protocols.Split(' ').Select(one => new SslApplicationProtocol(one)).ToList();
        _ = await Assert.ThrowsAsync<IOException>(() => client.AuthenticateAsClientAsync(
            new() { TargetHost = "mail.a.test", ApplicationProtocols = offered }, Token));
        return sent.ToArray();
    }

    private sealed record Loop(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
