using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Jmap;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.Content.ContentCalls;

namespace MailCluster.Frontend.Tests.Jmap;

public sealed class SqliteMutatedCallTests(SqliteWriteNodes nodes)
    : MutatedCallSuite(nodes), IClassFixture<SqliteWriteNodes>;

public sealed class PostgresMutatedCallTests(PostgresWriteNodes nodes)
    : MutatedCallSuite(nodes), IClassFixture<PostgresWriteNodes>
{
    [Fact]
    public async Task An_upload_can_be_read_through_another_node()
    {
        using var ann = await Nodes.NewUserAsync();
        var blob = await ann.UploadAsync(Noise(1_500_000));
        foreach (var node in Nodes.All)
        {
            using var client = await WriteNodes.ConnectAsync(node, ann.Address, JmapNode.Password);
            Assert.Equal(Noise(1_500_000), await client.ReadBlobAsync(blob));
        }
    }
}

/// <summary>Replaces values and adds names in a valid call of every method. "%word" stands for a real id.</summary>
public abstract partial class MutatedCallSuite(WriteNodes nodes)
{
    private const int ValuesPerPlace = 1;
    private const string Place = "'mailboxIds':{'%inbox':true},'keywords':{'a':true},'receivedAt':'%date'";
    private const string Person = "[{'name':'A','email':'%address'}]";
    private const string Content = "'properties':['preview','bodyValues','bodyStructure','header:To:asAddresses:all'],"
        + "'bodyProperties':['headers'],'fetchAllBodyValues':true,'maxBodyValueBytes':3";

    /// <summary>None of them is an address or a URL, so nothing is sent elsewhere.</summary>
    private static readonly string[] Values =
    [
        "null", "true", "false", "0", "-1", "1.5", "1e999", "2147483648", "9007199254740991", "-9007199254740991", "[]",
        "[null]", "[[]]", "[{}]", "{}", "{'':null}", "{'a':{}}", "''", "' '", "'#'", "'#k'", "'/'", "'~'", "'*'", "'-'",
        @"'a\u0000b'", @"'a\r\nb'", @"'\'(\\'", @"'\uD83D\uDE00\uFFFF'", $"'{new string('ä', 3000)}'", "'F2147483647'",
        "'M9223372036854775807'", "'0001-01-01T00:00:00Z'", "'9999-12-31T23:59:59Z'", "'%email'", "'%inbox'", "'%blob'",
        "'%state9999999999'", "'%state-'",
    ];

    /// <summary>Arguments by method, or by the second half of its name. A type has the terms of its queries.</summary>
    private static readonly Dictionary<string, string> Samples = new()
    {
        ["echo"] = "'a':1",
        ["get"] = "'ids':['T1'],'properties':['id']",
        ["changes"] = "'sinceState':'%state','maxChanges':5",
        ["query"] = "'position':0,'anchor':null,'anchorOffset':1,'limit':5,'calculateTotal':true",
        ["queryChanges"] = "'sinceQueryState':'%state','maxChanges':999,'upToId':'%email'",
        ["Mailbox"] = "'filter':{'name':'a','parentId':null,'role':'inbox'},'sort':[{'property':'name'}]",
        ["Email"] = "'collapseThreads':true,'sort':[{'property':'hasKeyword','keyword':'a','isAscending':false}],"
            + "'filter':{'operator':'OR','conditions':[{'text':'z'},{'header':['To','z']},{'inMailbox':'%inbox',"
            + "'before':'%date','minSize':1,'someInThreadHaveKeyword':'a','inMailboxOtherThan':['F9']}]}",
        ["EmailSubmission"] = "'filter':{'emailIds':['%email'],'after':'%date'},'sort':[{'property':'sentAt'}]",
        ["SieveScript"] = "'filter':{'name':'a','isActive':true},'sort':[{'property':'name'}]",
        ["Quota"] = "'filter':{'name':'a','type':'Email'},'sort':[{'property':'used'}]",
        ["Blob/copy"] = "'fromAccountId':'%account','blobIds':['%blob']",
        ["Email/get"] = "'accountId':'%account','ids':['%email']," + Content,
        ["Email/parse"] = "'blobIds':['%blob']," + Content,
        ["Email/import"] = "'emails':{'k':{'blobId':'%blob'," + Place + "}}",
        ["Email/copy"] = "'fromAccountId':'%other','create':{'k':{'id':'%shared'," + Place + "}}",
        ["SearchSnippet/get"] = "'emailIds':['%email'],'filter':{'operator':'AND','conditions':[{'text':'a'}]}",
        ["SieveScript/validate"] = "'blobId':'%script'",
        ["SieveScript/set"] = Set("'name':'%new','blobId':'%script'", "'name':'%new'")
            + ",'onSuccessActivateScript':null",
        ["Mailbox/set"] = Set("'name':'%new','parentId':'%inbox','role':null,'sortOrder':1", "'name':'%new'"),
        ["Email/set"] = Set(
            $"{Place},'to':{Person},'subject':'a','sentAt':'%date','references':['a'],'header:X:all':['a'],"
            + "'bodyValues':{'t':{'value':'a'}},'textBody':[{'partId':'t'}],'attachments':[{'blobId':'%blob',"
            + "'type':'a/b','name':'a','charset':'a','disposition':'a','cid':'a','language':['a'],'location':'a'}]",
            "'keywords/b':true,'mailboxIds':{'%inbox':true}"),
        ["Identity/set"] = Set($"'email':'%address','name':'a','bcc':{Person}", "'textSignature':'a'"),
        ["EmailSubmission/set"] = "'create':{'k':{'identityId':'%identity','emailId':'%email','envelope':{'mailFrom':"
            + "{'email':'%address','parameters':{'SIZE':'99'}},'rcptTo':[{'email':'%address','parameters':null}]}}},"
            + "'onSuccessUpdateEmail':{'#k':{'keywords/c':true}}",
        ["VacationResponse/set"] = "'update':{'singleton':{'isEnabled':true,'fromDate':'%date','toDate':null,"
            + "'subject':'a','textBody':'a','htmlBody':'a'}}",
        ["PushSubscription/set"] = Set(
            "'deviceClientId':'a','url':'%push','keys':null,'expires':'%date','types':['Email']", "'expires':'%date'"),
    };

    protected WriteNodes Nodes => nodes;

    [Fact]
    [Trait("Tier", "full")]
    public async Task No_argument_causes_a_server_failure_or_a_warning()
    {
        using var ann = await nodes.NewUserAsync();
        var (words, random, failures) = (await PrepareAsync(ann), new Random(TestSeed.Get()), new List<string>());
        var earlier = await ReadWarningsAsync();
        foreach (var method in nodes.All[0].Node.Services.GetRequiredService<JmapFeatures>().All
            .SelectMany(feature => feature.Methods).Select(method => method.Name))
        {
            var (type, verb) = (method.Split('/')[0], method.Split('/')[1]);
            var terms = verb is "query" or "queryChanges" ? Samples[type] : null;
            var sample = (Samples.GetValueOrDefault(method) ?? Samples[verb]) + (terms is null ? "" : "," + terms);

            // An earlier mutation may have destroyed the Email.
            words["email"] = await ann.StoreAsync(words["message"]);
            words["state"] = (string?)(
                verb == "changes" ? (await ann.CallAsync($"{type}/get", Fill("{'ids':[]}")))["state"]
                : verb == "queryChanges" ? (await ann.CallAsync($"{type}/query", Fill($"{{{terms}}}")))["queryState"]
                : null) ?? "";
            await CheckAsync(method, $"{{{sample}}}", "\"error\",|\"not(Created|Updated|Copied)\":{");
            foreach (var mutant in Mutate(Json($"{{{sample}}}")!, random))
            {
                await CheckAsync(method, mutant, "\"server(Fail|PartialFail|Unavailable)\"");
            }
        }

        failures.AddRange((await ReadWarningsAsync()).Except(earlier));
        Assert.True(failures.Count == 0, string.Join('\n', failures));

        string Fill(string json) => Word()
            .Replace(json, word => word.Value == "%new" ? $"n{random.Next()}" : words[word.Value[1..]])
            .Replace('\'', '"');

        async Task CheckAsync(string method, string arguments, string failure)
        {
            var response = (await ann.SendAsync((method, Fill(arguments)))).ToJsonString();
            failures.AddRange(Regex.IsMatch(response, failure) ? [$"{method} {arguments}: {response}"] : []);
        }
    }

    private static string Set(string create, string update) =>
        "'create':{'k':{" + create + "}},'update':{'#k':{" + update + "}},'destroy':['#k']";

    /// <summary>Returns the JSON of copies that each differ in one place.</summary>
    private static IEnumerable<string> Mutate(JsonNode node, Random random)
    {
        var (map, list) = (node as JsonObject, node as JsonArray);
        for (var index = 0; index < (map?.Count ?? list?.Count ?? 0); index++)
        {
            var original = node[index];
            foreach (var value in random.GetItems(Values, ValuesPerPlace).Select(Json))
            {
                node[index] = value;
                yield return node.Root.ToJsonString();
                node[index] = original;
                if (map is not null && value is JsonValue text && text.TryGetValue(out string? name)
                    && map.TryAdd(name, original?.DeepClone()))
                {
                    yield return node.Root.ToJsonString();
                    map.Remove(name);
                }
            }

            foreach (var mutant in original is null ? [] : Mutate(original, random))
            {
                yield return mutant;
            }
        }
    }

    [GeneratedRegex("%[a-z]+")]
    private static partial Regex Word();

    [GeneratedRegex(@"^.{0,60}\b(warn|error|fatal|crit).*", RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex Warning();

    private async Task<string[]> ReadWarningsAsync()
    {
        var logs = await Task.WhenAll(nodes.All.Select(node => node.LogUpToNowAsync()));
        return [.. logs.SelectMany(log => Warning().Matches(log)).Select(line => line.Value)];
    }

    private async Task<Dictionary<string, string>> PrepareAsync(JmapClient ann)
    {
        using var bob = await nodes.NewUserAsync();
        using var imap = await nodes.ImapAsync(bob);
        await imap.ImapAsync($"SETACL INBOX {ann.Address} lr");
        var message = $"From: {ann.Address}\nTo: {ann.Address}\nSubject: a\n\na text\n";
        return new()
        {
            ["account"] = ann.AccountId, ["address"] = ann.Address, ["inbox"] = await ann.FolderAsync("inbox"),
            ["message"] = message, ["blob"] = await ann.UploadAsync(Bytes(message)),
            ["other"] = bob.AccountId, ["shared"] = await bob.StoreAsync(message), ["date"] = "2090-01-01T00:00:00Z",
            ["script"] = await ann.UploadAsync(Bytes("keep;")), ["push"] = $"{nodes.Push.Url}/a",
            ["identity"] = (string)(await ann.CallAsync("Identity/get"))["list"]![0]!["id"]!,
        };
    }
}
