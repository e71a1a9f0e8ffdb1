using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Storage.Upgrades;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>
/// Writes through each version in turn, and checks that ids, settings and kept mail are as the others left them.
/// </summary>
/// <param name="user">A seeded user who gets no other mail.</param>
internal sealed class UpgradeWitness(int user) : IDisposable
{
    private readonly Workplace _files = new();
    private readonly HashSet<string> _seen = [];
    private int _rounds;

    public static void Configure(NodeSettings settings, OtherHosts hosts)
    {
        hosts.Connect(settings);
        ImapNode.Configure(settings);
        settings.Root["Jmap"] = JsonNode.Parse("""{ "Enabled": true, "AllowPlainHttp": true }""");
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        settings.Root["Quota"] = JsonNode.Parse("""{ "RetentionSweepInterval": "00:00:02" }""");
        settings.Root["Store"] ??= new JsonObject();
        settings.Root["Store"]!["MasterKeyFile"] = settings.Workplace.Write("master.key", new string('7', 64));
    }

    /// <summary>Adds the tenants of the recorded script, of which full.test uses every feature.</summary>
    public static void AddTenants(Node old, NodeSettings settings, Action<string> runSql)
    {
        CallPlayer player = new(old, settings);
        var release = Version.Parse(Release.Previous.Name);
        var results = CallPlayer.Script.CallsOf("tenants", release).Select(player.Play);
        Assert.Equal(
            CallPlayer.Script.ResultsOf("tenants", release).Select(result => (result.Call, result.Status)),
            results.Select(result => (result.Call, result.Status)).ToList());

        // The script has locked and unlocked Firm, after which no mail would expire for 14 days.
        runSql("DELETE FROM tenant_lock WHERE lifted IS NOT NULL");
        runSql(File.ReadAllText(Path.Combine(Programs.Root, "tests/Integration/Stored/0.8.0/full-tenant.sql")));
        old.Admin("passwords", "seal");
    }

    public static bool IsFinished(Node node) =>
        (bool)JsonNode.Parse(node.Admin("upgrade", "status", "--json"))!["finished"]!;

    /// <summary>The tenant keeps the mail of legal@firm.test for ten years.</summary>
    public static void SetShorterDefault(Node node)
    {
        node.Admin("user", "add", "other@firm.test", "--password", CallPlayer.Password);
        node.Admin("quota", "set", "--tenant", "Firm", "--retention", "365");
    }

    /// <summary>Gives two users a message of 400 days, and waits until retention has removed the other one's.</summary>
    public void AssertLongerRetentionHolds(Node node)
    {
        DateTimeOffset date = TimeProvider.System.GetUtcNow().AddDays(-400);
        string mbox = _files.Write("old.mbox", string.Create(
            CultureInfo.InvariantCulture,
            $"From a@far.test {date:ddd MMM dd HH:mm:ss yyyy}\nSubject: old {_rounds}\n\nText\n"));
        int before = Count("legal@firm.test");
        node.Admin("import", "mbox", mbox, "--mailbox", "legal@firm.test");
        node.Admin("import", "mbox", mbox, "--mailbox", "other@firm.test");

        // This asks only for the count, because the message can be removed between STAT and RETR.
        Until.True(
            () => Maildrop.Count(node.Pop3, "other@firm.test", CallPlayer.Password) == 0,
            "the default has removed the old message");
        Assert.Equal(before + 1, Count("legal@firm.test"));
        Assert.Matches("Retention\t3650 days", node.Admin("quota", "show", "legal@firm.test"));

        int Count(string address) => Maildrop.Read(node.Pop3, address, CallPlayer.Password).Count;
    }

    public async Task WriteAndCheckAsync(Node node)
    {
        using ImapDialogue imap = new(node.Endpoint("imaps"), user);
        imap.Ask($"CREATE round{++_rounds}");
        imap.Append("INBOX", Encoding.ASCII.GetBytes($"Subject: stays {_rounds}\r\n\r\nText\r\n"));
        imap.Append("INBOX", Encoding.ASCII.GetBytes($"Subject: moves {_rounds}\r\n\r\nText\r\n"));
        imap.Ask("SELECT INBOX");
        imap.Ask($"MOVE * round{_rounds}");

        HashSet<string> now = [.. ReadByImap(imap), .. await ReadByJmapAsync(node), .. Export(node)];
        now.UnionWith(node.Mailbox(user).Select(message => $"{message.Uidl} {message.Text}"));
        Assert.True(now.IsSupersetOf(_seen), $"Changed in round {_rounds}:\n{string.Join('\n', _seen.Except(now))}");
        _seen.UnionWith(now);
    }

    public void Dispose() => _files.Dispose();

    private IEnumerable<string> ReadByImap(ImapDialogue imap)
    {
        foreach (string folder in Enumerable.Range(1, _rounds).Select(round => $"round{round}").Append("INBOX"))
        {
            string status = imap.Ask($"STATUS {folder} (UIDVALIDITY MAILBOXID)").Last();
            imap.Ask($"EXAMINE {folder}");
            foreach (string message in imap.Ask("UID FETCH 1:* (EMAILID ENVELOPE)"))
            {
                yield return $"{status} {message}";
            }
        }
    }

    private async Task<IEnumerable<string>> ReadByJmapAsync(Node node)
    {
        using JmapClient client = new(new($"http://{node.Endpoint("web")}"), Node.User(user), Node.Password(user));
        await client.ConnectAsync();
        string[] properties = ["id", "blobId", "threadId", "mailboxIds", "subject"];
        JsonArray emails = (await client.CallAsync("Email/get", new { properties }))["list"]!.AsArray();
        Assert.Equal(2 * _rounds, emails.Count);
        return emails.Select(email => $"{client.AccountId} {email!.ToJsonString()}");
    }

    /// <summary>Returns every file of the full tenant's export, except the one with its time.</summary>
    private IEnumerable<string> Export(Node node)
    {
        string folder = _files.File($"export{_rounds}");
        node.Admin("export", "tenant", "full.test", folder, "--with-passwords");
        return from file in Directory.GetFiles(folder, "*", SearchOption.AllDirectories)
               where Path.GetFileName(file) != "export.json"
               select $"{Path.GetRelativePath(folder, file)} {File.ReadAllText(file)}";
    }
}
