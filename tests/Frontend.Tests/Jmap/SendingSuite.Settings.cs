using System.Net;
using System.Net.ServerSentEvents;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

public abstract partial class SendingSuite
{
    private const string Vacation = "VacationResponse";

    [Fact]
    public async Task Identities_follow_aliases_groups_grants_and_memberships()
    {
        var (since, other) = (await StateAsync("Identity"), await node.AddTenantAsync());
        await node.OkAsync($"alias add sales@{_d} ann@{_d}");
        await node.OkAsync($"alias add foreign@{other} ann@{_d}");
        await node.OkAsync($"user forward bob@{_d} ann@{_d}");
        await node.OkAsync($"group add Team ann@{_d} --tenant {_d} --address team@{_d}");
        await node.OkAsync($"send-as add ann@{_d} *@far.test");
        await node.OkAsync($"domain add x{_d} --tenant {_d}");
        await node.OkAsync($"alias add *@x{_d} *@{_d}");
        await ShareAsync("read,send");
        await ShareAsync("read", "news");

        var all = (await ListAsync("Identity")).ToDictionary(one => (string)one!["email"]!, Id);

        Assert.Equal($"ann@{_d}", all.Keys.First());
        Assert.Equal(
            ["*@far.test", $"ann@{_d}", $"ann@x{_d}", $"info@{_d}", $"sales@{_d}", $"team@{_d}"],
            all.Keys.Order(StringComparer.Ordinal));
        var changes = await Ann.CallAsync("Identity/changes", new { sinceState = since });
        Same(all.Values.Skip(1), changes["created"]);
        var added = Id(await CreateAsync("Identity", new { email = $"sales@{_d}" }));
        since = await StateAsync("Identity");
        await node.OkAsync($"alias remove sales@{_d}");
        changes = await Ann.CallAsync("Identity/changes", new { sinceState = since });
        Same(new[] { all[$"sales@{_d}"], added }, changes["destroyed"]);
    }

    [Fact]
    public async Task Identity_settings_are_checked_and_survive_a_rename()
    {
        var own = Id((await ListAsync("Identity"))[0]);
        var bcc = new[] { new { name = (string?)null, email = "log@far.test" } };

        Assert.Null(await UpdateAsync("Identity", own, new { name = "Änn\0", bcc, replyTo = bcc }));
        Assert.Null(await UpdateAsync("Identity", own, new JsonObject { ["replyTo"] = null }));
        var invalid = await UpdateAsync("Identity", own, new { email = $"bob@{_d}", bcc = new[] { new { name = 1 } } });
        Same(new JsonArray("email", "bcc"), invalid!["properties"]);
        Same("tooLarge", (await UpdateAsync("Identity", own, new { name = new string('a', 70_000) }))!["type"]);
        Same("forbiddenFrom", (await CreateAsync("Identity", new { email = $"bob@{_d}" }))["type"]);
        Assert.Equal("forbidden", await DestroyAsync("Identity", own));
        var create = Enumerable.Range(1, 50).ToDictionary(n => $"k{n}", n => new { email = $"ann+{n}@{_d}" });
        var many = await Ann.CallAsync("Identity/set", new { create });
        Same("overQuota", Assert.Single(many["notCreated"]!.AsObject()).Value!["type"]);
        Same(new JsonArray(true, "", null), Pick(many["created"]!["k1"], "mayDelete", "name", "email"));
        Assert.Null(await DestroyAsync("Identity", Id(many["created"]!["k1"])));
        var audit = await node.OkAsync($"audit --target ann@{_d} --limit 100");
        Assert.All(["identity.set", "log@far.test", "identity.remove"], part => Has(part, audit));

        await node.OkAsync($"user rename ann@{_d} lee@{_d} --no-alias");
        using var lee = await ConnectAsync($"lee@{_d}");
        var renamed = Assert.Single((await lee.CallAsync("Identity/get"))["list"]!.AsArray());
        Same(new object?[] { $"lee@{_d}", "Änn\0", bcc, null }, Pick(renamed, "email", "name", "bcc", "replyTo"));
        var two = new { a = new { email = lee.Address }, b = new { email = lee.Address } };
        Assert.Null((await lee.CallAsync("Identity/set", new { create = two }))["notCreated"]);
    }

    [Fact]
    public async Task States_are_not_repeated_when_a_change_is_undone_or_lost_in_a_restore()
    {
        var own = Id((await ListAsync("Identity"))[0]);
        List<string> states = [await StateAsync("Identity")];
        await node.SqlAsync("CREATE TABLE saved_journal AS SELECT * FROM jmap_journal");

        await RenameAsync("A", "");
        await node.SqlAsync("DELETE FROM jmap_journal");
        await node.SqlAsync("INSERT INTO jmap_journal SELECT * FROM saved_journal");
        await RenameAsync("A", "");

        Assert.Distinct(states);
        Assert.Equal(states[^1], await StateAsync("Identity"));
        Same(new[] { own }, (await Ann.CallAsync("Identity/changes", new { sinceState = states[0] }))["updated"]);
        var lost = new { sinceState = states[1] };
        Assert.Equal("cannotCalculateChanges", await Ann.ErrorAsync("Identity/changes", lost));

        async Task RenameAsync(params string[] names)
        {
            foreach (var name in names)
            {
                Assert.Null(await UpdateAsync("Identity", own, new { name }));
                states.Add(await StateAsync("Identity"));
            }
        }
    }

    [Fact]
    public async Task A_vacation_response_reads_back_exactly_and_is_the_reply_of_the_command_line()
    {
        var expected = (await ListAsync(Vacation))[0]!;
        Same(new JsonArray("singleton", false, null), Pick(expected, "id", "isEnabled", "textBody"));
        foreach (var patch in (string[])
        [
            """{"isEnabled":true}""", """{"subject":"","textBody":" ","htmlBody":""}""",
            """{"isEnabled":false,"fromDate":"2030-01-02T03:04:05.123456Z","toDate":"9999-12-31T23:59:59Z"}""",
            """{"subject":" Away ","textBody":"Bis\nbald","htmlBody":"<b>Bis bald</b>","fromDate":null}""",
        ])
        {
            Assert.Null(await UpdateAsync(Vacation, "singleton", JsonNode.Parse(patch)!));
            JsonNode.Parse(patch)!.AsObject().ToList().ForEach(pair => expected[pair.Key] = pair.Value?.DeepClone());
            Same(expected, (await ListAsync(Vacation))[0]);
        }

        var bad = new { subject = "a\nb", htmlBody = new string('a', 50_000) };
        Same(new JsonArray("subject", "htmlBody"), (await UpdateAsync(Vacation, "singleton", bad))!["properties"]);
        Same("singleton", (await CreateAsync(Vacation, new { isEnabled = true }))["type"]);
        Assert.Equal("singleton", await DestroyAsync(Vacation, "singleton"));
        Has("reply.off", await node.OkAsync($"audit --target ann@{_d}"));
        await node.OkAsync($"user reply ann@{_d} --text Back.");
        var replaced = (await ListAsync(Vacation))[0];
        Same(new JsonArray(true, "Back.", null), Pick(replaced, "isEnabled", "textBody", "htmlBody"));
    }

    [Fact]
    public async Task A_vacation_response_with_only_html_is_sent_with_a_text_part()
    {
        var htmlBody = $"<p>Geschlossen &amp; müde</p><!-- {new string('ü', 20_000)} -->";
        var account = await ShareAsync("read,write,send");
        Assert.Null(await UpdateAsync(Vacation, "singleton", new { isEnabled = true, htmlBody }, account));

        await SubmitAsync(await DraftAsync($"From: ann@{_d}\r\nTo: info@{_d}"));

        using var reply = await ReceiveAsync("ann");
        Assert.Equal(("Geschlossen & müde", htmlBody), (reply.TextBody, reply.HtmlBody));
    }

    [Fact]
    public async Task Scripts_are_created_activated_renamed_replaced_and_audited()
    {
        var (keep, stop) = (await ScriptAsync("keep;"), await ScriptAsync("stop;"));
        var create = new { a = new { blobId = keep }, b = new { name = "Büro", blobId = stop } };

        var set = await Ann.CallAsync("SieveScript/set", new { create, onSuccessActivateScript = "#a" });

        var (a, b) = (Id(set["created"]!["a"]), Id(set["created"]!["b"]));
        Same(new JsonArray("script-1", true), Pick(set["created"]!["a"], "name", "isActive"));
        Assert.Equal("sieveIsActive", await DestroyAsync("SieveScript", a));
        Same(b, (await UpdateAsync("SieveScript", a, new { name = "Büro" }))!["existingId"]);
        Same(b, (await CreateAsync("SieveScript", create.b))["existingId"]);
        Assert.Null(await UpdateAsync("SieveScript", a, new { name = "main", blobId = await ScriptAsync("discard;") }));
        Has("discard;", await node.OkAsync($"sieve get ann@{_d} main"));
        using var download = await Ann.DownloadAsync((string)(await ListAsync("SieveScript"))[1]!["blobId"]!);
        Assert.Equal("discard;", await download.Content.ReadAsStringAsync(Cancelled));
        set = await Ann.CallAsync("SieveScript/set", new { onSuccessActivateScript = b });
        Same(new[] { new { isActive = false }, new { isActive = true } }, Pick(set["updated"], a, b));
        var filter = new { name = "BÜ", isActive = true };
        Same(new[] { b }, (await Ann.CallAsync("SieveScript/query", new { filter }))["ids"]);
        Assert.Null((await Ann.CallAsync("SieveScript/set", new { onSuccessActivateScript = "none" }))["updated"]);
        await Ann.CallAsync("SieveScript/set", new { onSuccessDeactivateScript = true });
        Assert.Null(await DestroyAsync("SieveScript", b));
        var audit = await node.OkAsync($"audit --target ann@{_d}");
        Assert.All(["put", "activate", "rename", "deactivate", "remove"], action => Has($"sieve.{action}", audit));
    }

    [Fact]
    public async Task A_refused_script_changes_and_activates_nothing()
    {
        var (good, blobId) = (await ScriptAsync("keep;"), await ScriptAsync("keep;\nnonsense;"));
        var id = Id(await CreateAsync("SieveScript", new { name = "a", blobId = good }));
        var state = await StateAsync("SieveScript");

        Same("invalidSieve", (await UpdateAsync("SieveScript", id, new { name = "b", blobId }))!["type"]);
        Same(new JsonArray("name"), (await UpdateAsync("SieveScript", id, new { name = "a\n" }))!["properties"]);
        Same(new JsonArray("isActive"), (await UpdateAsync("SieveScript", id, new { isActive = true }))!["properties"]);
        var large = new { blobId = await ScriptAsync(new(' ', (1 << 20) + 1)) };
        var set = await Ann.CallAsync("SieveScript/set", new { create = new { large }, onSuccessActivateScript = id });

        Same("tooLarge", set["notCreated"]!["large"]!["type"]);
        Same(state, set["newState"]);
        Has("line 2", (await Ann.CallAsync("SieveScript/validate", new { blobId }))["error"]!.ToJsonString());
        Assert.Null((await Ann.CallAsync("SieveScript/validate", new { blobId = good }))["error"]);
        blobId = await Ann.UploadAsync(Encoding.Latin1.GetBytes("# Büro\r\nkeep;"));
        Same("invalidSieve", (await CreateAsync("SieveScript", new { blobId }))["type"]);
    }

    [Fact]
    public async Task Members_need_the_rights_and_switches_of_the_other_protocols()
    {
        const string Unsupported = "accountNotSupportedByMethod";
        var (accountId, news) = (await ShareAsync("read,write,send"), await ShareAsync("read,write", "news"));
        var k = new { blobId = await Ann.UploadAsync("keep;"u8.ToArray(), account: accountId) };
        var script = (await Ann.CallAsync("SieveScript/set", new { accountId, create = new { k } }))["created"]!["k"]!;

        await node.OkAsync($"user switches info@{_d} --sieve off");

        Assert.Equal(
            [Ann.AccountId],
            await node.SqlAsync("SELECT 'A' || set_by FROM sieve_script WHERE jmap_id = $1", Id(script)));
        Assert.Equal(Unsupported, await Ann.ErrorAsync("SieveScript/get", new { accountId }));
        using var download = await Ann.DownloadAsync((string)script["blobId"]!, accountId);
        Assert.Equal(HttpStatusCode.NotFound, download.StatusCode);
        foreach (var type in (string[])["Identity", "EmailSubmission", Vacation, "SieveScript"])
        {
            Assert.Equal(Unsupported, await Ann.ErrorAsync($"{type}/get", new { accountId = news }));
        }
    }

    [Fact]
    public async Task Quotas_show_usage_and_the_tenants_total_only_while_it_is_tighter()
    {
        Assert.Empty(await ListAsync("Quota"));
        await node.OkAsync($"quota set ann@{_d} --storage 2M --warning 50");
        await node.OkAsync($"tenant set {_d} --total-storage 9M");
        var sinceState = await StateAsync("Quota");

        await node.AppendAsync($"ann@{_d}", "INBOX", ["mail"]);

        var quota = Assert.Single(await ListAsync("Quota"));
        Same(new JsonArray(23, 2 << 20, 1 << 20, "account"), Pick(quota, "used", "hardLimit", "warnLimit", "scope"));
        Same(new JsonArray("used"), (await Ann.CallAsync("Quota/changes", new { sinceState }))["updatedProperties"]);
        await node.OkAsync($"tenant set {_d} --total-storage 1M");
        var changes = await Ann.CallAsync("Quota/changes", new { sinceState });
        Assert.Null(changes["updatedProperties"]);
        Assert.Equal(["organization"], JmapClient.Texts(changes["created"]));
        var filter = new { scope = "domain", type = "Email" };
        Same(changes["created"], (await Ann.CallAsync("Quota/query", new { filter }))["ids"]);
        Ann.Session["capabilities"]!.AsObject().Remove("urn:ietf:params:jmap:mail");
        Assert.Empty(await ListAsync("Quota"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task New_states_are_pushed_also_after_a_delivery_or_a_script_from_another_protocol()
    {
        await node.OkAsync($"quota set ann@{_d} --storage 2M");
        var script = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "main.sieve");
        await File.WriteAllTextAsync(script, "keep;", Cancelled);
        foreach (var (type, change) in new Dictionary<string, Func<Task>>
        {
            ["Identity"] = () => CreateAsync("Identity", new { email = Ann.Address }),
            ["EmailSubmission"] = async () => await SubmitAsync(await DraftAsync($"To: bob@{_d}")),
            ["Quota"] = () => node.AppendAsync(Ann.Address, "INBOX", ["mail"]),
            ["SieveScript"] = () => node.OkAsync($"sieve put {Ann.Address}", script),
        })
        {
            await StateAsync(type);
            await using var events =
                await Ann.Http.GetStreamAsync($"/jmap/events?types={type}&closeafter=state&ping=0", Cancelled);

            await change();

            var pushed = await SseParser.Create(events).EnumerateAsync(Cancelled).FirstAsync(Cancelled).AsTask()
                .WaitAsync(TimeSpan.FromSeconds(45), Cancelled);
            Same(await StateAsync(type), JsonNode.Parse(pushed.Data)!["changed"]![Ann.AccountId]![type]);
        }
    }

    private Task<string> ScriptAsync(string text) => Ann.UploadAsync(Encoding.UTF8.GetBytes(text), "application/sieve");
}
