using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>Customers import their mail from a real Dovecot, in Chromium.</summary>
[Trait("Group", "console")]
[Trait("Tier", "full")]
[Collection(nameof(Alone))]
public sealed class ConsoleOldMailTests : IDisposable
{
    /// <summary>The name in Dovecot's certificate.</summary>
    private const string OldServer = "old.example.test";

    private const string OldAddress = "alice@old.test";
    private const int MessagesPerFolder = 200;
    private const int MessageBytes = 8000;

    /// <summary>The folders and their directories in the Maildir.</summary>
    private static readonly (string Name, string Path)[] Folders =
        [("INBOX", ""), ("Sent", ".Sent"), ("Entwürfe/2024", ".Entw&APw-rfe.2024")];

    private readonly Workplace _workplace = new();
    private readonly Dovecot _dovecot;
    private readonly List<string> _problems = [];

    public ConsoleOldMailTests() => _dovecot = new(_workplace, hasImap: true);

    public void Dispose()
    {
        _dovecot.Dispose();
        _workplace.Dispose();
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task An_import_whose_node_is_killed_halfway_leaves_nothing_missing_or_doubled()
    {
        int total = MessagesPerFolder * Folders.Length;
        Fill(OldAddress, MessagesPerFolder);
        using RationedProxy proxy = new(_dovecot.Imap, total * MessageBytes / 2);
        await using ConsoleSite site = new(nodes: 3, Configure);
        site.Dns.Add(OldServer, "127.0.0.1");
        site.Dns.AddService("_imaps._tcp.old.test", 0, 1, proxy.Port, OldServer);
        ConsoleTenant tenant = await site.AddTenantAsync();
        await using IBrowser browser = await Chromium.StartAsync(_workplace);
        ConsoleBrowser user = await ConsoleBrowser.OfAsync(browser, tenant, Who.User);

        await user.FollowAsync("Import old mail");
        await user.SubmitAsync("test", ("old", OldAddress), ("password", Dovecot.Password));
        await ExpectAsync(user, $"name {OldServer}:{proxy.Port}, which is outside", "confirm");
        Assert.DoesNotContain(OldAddress, await ReadDovecotLogAsync(), StringComparison.Ordinal);
        await user.SubmitAsync("confirm");
        await ExpectAsync(user, "Entwürfe/2024", "preview");
        Assert.DoesNotContain(Dovecot.Password, await user.Page.GetContentAsync(), StringComparison.Ordinal);
        await user.SubmitAsync("start");

        Until.True(() => proxy.IsExhausted, "half of the mail has been read");
        await user.ExpectAsync($"of {total} copied");
        await user.PhotographAsync("old-mail-copying");
        JsonElement halfway = await site.ApiAsync($"users/{tenant.User}/old-mail");
        Assert.InRange(halfway.GetProperty("copied").GetInt32(), 1, total - 1);
        await user.Page.GoToAsync("about:blank");
        int copier = Enumerable.Range(1, site.Cluster.Count).Single(
            node => site.Cluster[node].LogUpToNow().Contains("is copying the old mail", StringComparison.Ordinal));
        site.Cluster.Kill(copier);
        proxy.Release();

        Until.True(
            () => Enumerable.Range(1, site.Cluster.Count).Where(node => node != copier).Any(
                node => site.Cluster[node].LogUpToNow().Contains("is copying the old mail", StringComparison.Ordinal)),
            "another node has taken over");
        user.Url = site.Url;
        await user.GoAsync("/user/old-mail");
        await user.ExpectAsync("Your old mail is here.");
        await ExpectAsync(user, $"{total} of {total} copied", "following");
        await user.ConfirmAsync("stop");
        await user.ExpectAsync("The import was stopped.");
        AssertCopied(site, OldAddress, tenant.User);
        Assert.Empty(_problems);
    }

    [Fact]
    public async Task An_administrator_imports_from_a_list_and_a_user_corrects_the_password_in_German()
    {
        Fill(OldAddress, 2);
        Fill("bob@old.test", 3);
        await using ConsoleSite site = new(Configure);
        site.Dns.Add(OldServer, "127.0.0.1");
        string server = $"{OldServer}:{_dovecot.Imap.Port}";
        ConsoleTenant tenant = await site.AddTenantAsync();
        await site.ApiAsync(HttpMethod.Put, tenant.Fill("tenants/{tenant}/language"), new { language = "de" });
        await using IBrowser browser = await Chromium.StartAsync(_workplace);
        ConsoleBrowser administrator = await OpenGermanAsync(await tenant.LoginOfAsync(Who.Admin));
        string list = _workplace.Write(
            "list.csv",
            $"\uFEFFAlte Adresse;Neue Adresse;Passwort\r\n{OldAddress};{tenant.User};{Dovecot.Password}\r\n"
            + $"bob@old.test;{tenant.Colleague};wrong\r\ncy@old.test;cy@{tenant.Domain};x\r\n");

        await administrator.GoAsync($"/domain/setup?domain={tenant.Domain}&step=old-mail");
        await administrator.PhotographAsync("old-mail-step");
        await administrator.FollowAsync("Importieren Sie die E-Mails aller Benutzer");
        await (await administrator.Page.QuerySelectorAsync("input[type=file]")).UploadFileAsync(list);
        await administrator.SubmitAsync("preview", ("server", server));
        await ExpectAsync(administrator, "1 Zeile kann nicht importiert werden.", "list-preview");
        await administrator.SubmitAsync("start");
        await administrator.ExpectAsync("6 von 6 kopiert");
        await ExpectAsync(administrator, "Fehlgeschlagen", "list");
        AssertCopied(site, OldAddress, tenant.User);

        ConsoleBrowser user = await OpenGermanAsync(tenant.Colleague);
        await user.PhotographAsync("old-mail-overview");
        await user.GoAsync("/user/old-mail");
        await user.SubmitAsync("test", ("old", "bob@hotmail.com"), ("password", "x"));
        Assert.StartsWith("Microsoft akzeptiert", await user.TextAsync(".error"), StringComparison.Ordinal);
        await user.SubmitAsync("test", ("old", "bob@old.test"), ("password", Dovecot.Password));
        await ExpectAsync(user, "Der alte Server wurde nicht gefunden.", "form");
        await user.SubmitAsync("test", ("server", server), ("password", Dovecot.Password));
        await user.SubmitAsync("start");
        await user.ExpectAsync("9 von 9 kopiert");
        AssertCopied(site, "bob@old.test", tenant.Colleague);
        Assert.Empty(_problems);

        async Task<ConsoleBrowser> OpenGermanAsync(string login)
        {
            ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, site.Url);
            await window.Page.SetExtraHttpHeadersAsync(new() { ["Accept-Language"] = "de" });
            await window.SetLookAsync(isNarrow: false, isDark: false);
            await window.LogInAsync(login);
            return window;
        }
    }

    private Task<string> ReadDovecotLogAsync() =>
        File.ReadAllTextAsync(_workplace.File("dovecot.log"), TestContext.Current.CancellationToken);

    private void Configure(NodeSettings settings)
    {
        settings.Root["Import"]!["AllowedNetworks"] = new JsonArray("127.0.0.1/32");
        settings.Root["Outbound"]!["AuthorityFile"] = _workplace.File("cert.pem");
    }

    private async Task ExpectAsync(ConsoleBrowser window, string text, string picture)
    {
        await window.ExpectAsync(text);
        await window.SetLookAsync(isNarrow: true, isDark: false);
        _problems.AddRange((await window.AuditAsync()).Select(problem => $"{picture}: {problem}"));
        await window.SetLookAsync(isNarrow: false, isDark: false);
        await window.PhotographAsync($"old-mail-{picture}");
    }

    /// <summary>Compares the flags, dates and bytes of all messages, apart from the notices of the import.</summary>
    private void AssertCopied(ConsoleSite site, string oldAddress, string address)
    {
        List<string> expected = Describe(ImapMailbox.Read(_dovecot.Imap, oldAddress, Dovecot.Password, hashes: true));
        List<string> found = Describe(
            ImapMailbox.Read(site.Node.Endpoint("imaps"), address, ConsoleTenant.Password, hashes: true));

        Assert.NotEmpty(expected);
        Assert.Equal(expected, found);

        static List<string> Describe(Dictionary<string, ImapFolderContent> folders) =>
        [
            .. folders.Values.SelectMany(folder => folder.Messages
                    .Where(message => message.Subject.StartsWith("Old message", StringComparison.Ordinal))
                    .Select(message => $"{folder.Name} {message with { Uid = 0 }}"))
                .Order(StringComparer.Ordinal),
        ];
    }

    private void Fill(string user, int messagesPerFolder)
    {
        foreach ((string name, string folder) in Folders)
        {
            string path = Path.Combine(_dovecot.Maildir(user), folder);
            foreach (string part in (string[])["cur", "new", "tmp"])
            {
                Directory.CreateDirectory(Path.Combine(path, part));
            }

            for (int number = 1; number <= messagesPerFolder; number++)
            {
                StringBuilder text = new($"Subject: Old message {number}\nFrom: a@far.test\n\n{name}\n");
                while (text.Length < MessageBytes)
                {
                    text.Append(CultureInfo.InvariantCulture, $"{number} {text.Length} {new string('x', 60)}\n");
                }

                string flags = ((string[])["", "S", "FS", "RS"])[number % 4];
                string file = Path.Combine(path, "cur", $"{number}.M1.host:2,{flags}");
                File.WriteAllText(file, text.ToString());
                File.SetLastWriteTimeUtc(file, DateTime.UnixEpoch.AddYears(50).AddHours(number));
            }
        }

        Tool.Run("chown", "-R", "65534:65534", _dovecot.Maildir(user));
    }
}
