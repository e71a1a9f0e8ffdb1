using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Migration;

/// <summary>Measures a node while a user imports a large mailbox.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "imports")]
[Trait("Tier", "drill")]
public sealed class OldMailMemoryTests(ITestOutputHelper output)
{
    private const int Messages = 100_000;

    /// <summary>By then, the code is compiled and the caches of the store have their size.</summary>
    private const int WarmUpMessages = 20_000;

    /// <summary>A listing of the remaining messages alone would need more.</summary>
    private const long GrowthKiBMax = 32 * 1024;

    [Fact]
    public async Task Memory_stays_flat_while_100000_messages_are_imported()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using Workplace workplace = new();
        using X509Certificate2 certificate = OldImapServer.NewCertificate("127.0.0.1");
        using OldImapServer old = new(certificate);
        old.Folders["INBOX"] =
            new("", [.. Enumerable.Range(1, Messages).Select(static id => new OldMessage(id, id, Padding: 2000))]);
        NodeSettings settings = new(workplace) { SeedUsers = 1, HasOwnProcess = true };
        settings.Root["Import"] = JsonNode.Parse("""{ "Enabled": true, "AllowedNetworks": ["127.0.0.1/32"] }""");
        string authority = workplace.Write("authority.pem", certificate.ExportCertificatePem());
        settings.Root["Outbound"] = new JsonObject { ["AuthorityFile"] = authority };
        using Node node = Node.Start(settings);
        using HttpClient api = new() { BaseAddress = node.Http };
        string token = await File.ReadAllTextAsync(Path.Combine(workplace.DataDirectory, "admin.token"), cancel);
        api.DefaultRequestHeaders.Authorization = new("Bearer", token.Trim());
        Uri import = new($"admin/v1/users/{Node.User(1)}/old-mail", UriKind.Relative);
        var login = new { server = old.Endpoint.ToString(), user = "ann", password = OldImapServer.Password };

        using HttpResponseMessage started = await api.PostAsJsonAsync(import, login, cancel);

        started.EnsureSuccessStatusCode();
        List<long> readings = [];
        using PeriodicTimer polls = new(TimeSpan.FromMilliseconds(500));
        for (int reached = WarmUpMessages; reached <= Messages && await polls.WaitForNextTickAsync(cancel);)
        {
            JsonNode view = (await api.GetFromJsonAsync<JsonNode>(import, cancel))!;
            Assert.True((bool)view["isActive"]! && view["problem"] is null, view.ToJsonString());
            if ((long)view["copied"]! >= reached)
            {
                readings.Add(node.Memory("RssAnon"));
                output.WriteLine($"{reached} messages: {readings[^1]} KiB");
                reached += 10_000;
            }
        }

        Assert.InRange(readings.Max() - readings[0], 0, GrowthKiBMax);
    }
}
