using System.Net;
using MailCluster.Actors.Jobs;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Jmap.Core;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using MailCluster.Testing;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.Content.ContentCalls;

namespace MailCluster.Frontend.Tests.Jmap.Content;

public sealed class SqliteBlobNode() : BlobNode(hasObjects: false);

public sealed class PostgresBlobNode() : BlobNode(hasObjects: true);

/// <summary>A node with a small limit for uploads: on SQLite, or on PostgreSQL with sealed objects.</summary>
public abstract class BlobNode(bool hasObjects) : ManagedNode(isCluster: hasObjects, hasMasterKey: hasObjects)
{
    public const int UploadMax = 400_000;

    public string Bucket => field ??= Directory.CreateDirectory(NewPath()).FullName;

    public Task<JmapClient> ConnectAsync(string address) => new JmapClient(
        new($"http://{Running.Node.Listeners.First(one => one.Binding == "web").Endpoint}"), address, Password)
        .ConnectAsync();

    protected override void Configure(Dictionary<string, string> settings)
    {
        (settings["Jmap:Enabled"], settings["Jmap:AllowPlainHttp"]) = ("true", "true");
        settings["Jmap:MaxUploadSize"] = $"{UploadMax}";
        settings["Quota:KeepRemovedMessages"] = "00:00:00";
        if (settings.ContainsKey("Store:MasterKeyFile"))
        {
            (settings["Store:Objects:Directory"], settings["Store:Objects:CacheSize"]) = (Bucket, "0");
        }
    }
}

public sealed class SqliteBlobTests(SqliteBlobNode node) : BlobSuite(node), IClassFixture<SqliteBlobNode>;

public sealed class PostgresBlobTests(PostgresBlobNode node) : BlobSuite(node), IClassFixture<PostgresBlobNode>
{
    [Fact]
    public async Task A_message_whose_object_is_lost_is_shown_as_a_notice()
    {
        using var ann = await Node.ConnectAsync($"ann@{await Node.AddTenantAsync()}");
        await Node.AppendAsync(ann.Address, "INBOX", ["fine", Convert.ToHexString(Noise(150_000)), "good"]);
        var upload = await ann.UploadAsync(Noise(300_000));
        foreach (var file in Directory.GetFiles(Node.Bucket, "*", SearchOption.AllDirectories)
            .Where(file => file.Contains("/bodies/", StringComparison.Ordinal)))
        {
            File.Delete(file);
        }

        await CommandRun.ToAsync(Node.Running, "store", "audit", "--confirm-losses");

        var list = (await ann.CallAsync("Email/get"))["list"]!.AsArray();

        Assert.Equal(
            ["This message is lost", "fine", "good"],
            list.Select(one => (string?)one!["subject"]).Order(StringComparer.Ordinal));
        Assert.Null(await ann.ReadBlobAsync(upload));
    }
}

public abstract class BlobSuite(BlobNode node)
{
    protected BlobNode Node => node;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_upload_is_returned_unchanged_up_to_the_limit()
    {
        using var ann = await node.ConnectAsync($"ann@{await node.AddTenantAsync()}");
        foreach (var size in (int[])[0, 11, 65_536, 65_537, BlobNode.UploadMax])
        {
            Assert.Equal(Noise(size), await ann.ReadBlobAsync(await ann.UploadAsync(Noise(size))));
        }

        foreach (var isChunked in (bool[])[false, true])
        {
            ann.Http.DefaultRequestHeaders.TransferEncodingChunked = isChunked;
            var error = await Assert.ThrowsAsync<HttpRequestException>(
                () => ann.UploadAsync(new byte[BlobNode.UploadMax + 1]));
            Assert.Equal(HttpStatusCode.RequestEntityTooLarge, error.StatusCode);
            Same("'maxSizeUpload'", Json(error.Message)!["limit"]);
        }
    }

    [Fact]
    public async Task A_download_cannot_run_as_a_page_and_can_be_resumed()
    {
        using var ann = await node.ConnectAsync($"ann@{await node.AddTenantAsync()}");
        var blob = await ann.UploadAsync(Bytes(Base64("a/b", Noise(200_000))));
        var url = $"/jmap/download/{ann.AccountId}/{blob}-1/..%2F%C3%A4%22%0D%0A.svg?type=";

        using var page = await ann.Http.GetAsync(url + "image/svg+xml;charset=utf-8", Token);
        ann.Http.DefaultRequestHeaders.Range = new(100_000, 150_000);
        using var part = await ann.Http.GetAsync(url + "a/b%0D%0AX:%20y", Token);
        ann.Http.DefaultRequestHeaders.Add("Sec-Fetch-Dest", "script");
        using var script = await ann.Http.GetAsync(url + "text/javascript", Token);

        var disposition = page.Content.Headers.ContentDisposition!;
        Assert.Equal(("attachment", ".._ä\"__.svg"), (disposition.DispositionType, disposition.FileNameStar));
        Assert.Matches("^sandbox;", page.Headers.GetValues("Content-Security-Policy").Single());
        Assert.Equal(["nosniff"], page.Headers.GetValues("X-Content-Type-Options"));
        Assert.Contains("Sec-Fetch-Dest", page.Headers.Vary);
        Assert.Equal(
            ["image/svg+xml", "application/octet-stream", "application/octet-stream"],
            new[] { page, part, script }.Select(one => one.Content.Headers.ContentType!.MediaType));
        Assert.Equal("bytes 100000-150000/200000", part.Content.Headers.ContentRange!.ToString());
        Assert.Equal(Noise(150_001)[100_000..], await part.Content.ReadAsByteArrayAsync(Token));
    }

    [Fact]
    public async Task Only_own_uploads_and_readable_messages_are_found()
    {
        var domain = await node.AddTenantAsync();
        using var ann = await node.ConnectAsync($"ann@{domain}");
        using var bob = await node.ConnectAsync($"bob@{domain}");
        using var other = await node.ConnectAsync($"ann@{await node.AddTenantAsync()}");
        await node.AppendAsync(ann.Address, "Open", ["open"]);
        await node.AppendAsync(ann.Address, "Hidden", ["hide"]);
        await node.OkAsync($"share add {ann.Address} {bob.Address} --folder Open --level write");
        var blobs = (await ann.CallAsync("Email/get"))["list"]!.AsArray()
            .ToDictionary(one => (string)one!["subject"]!, one => (string)one!["blobId"]!);
        var (open, upload) = (blobs["open"] + "-1", await ann.UploadAsync([1]));
        string[] hidden = [blobs["hide"], blobs["hide"] + "-1", "U" + blobs["hide"][1..], upload, "B" + upload[1..]];

        var copy = await bob.CallAsync(
            "Blob/copy", new { fromAccountId = ann.AccountId, blobIds = hidden.Append(open) });

        Assert.Equal(Bytes("open\n"), await bob.ReadBlobAsync(copy["copied"]![open]));
        foreach (var blob in hidden)
        {
            Same("{'type':'notFound'}", copy["notCopied"]![blob]);
            Assert.Null(await bob.ReadBlobAsync(blob, ann.AccountId));
            Assert.Null(await bob.ReadBlobAsync(blob));
        }

        var ids = blobs.Values.Select(blob => "M" + blob[1..]);
        var expected = $"['M{blobs["hide"][1..]}']";
        Same(expected, (await bob.CallAsync("Email/get", new { accountId = ann.AccountId, ids }))["notFound"]);
        Same(
            expected,
            (await bob.CallAsync("SearchSnippet/get", new { accountId = ann.AccountId, emailIds = ids }))["notFound"]);
        Assert.Null(await ann.ReadBlobAsync(await bob.UploadAsync([2], account: ann.AccountId)));
        Assert.Null(await other.ReadBlobAsync(open, ann.AccountId));
        Assert.Equal(
            "fromAccountNotFound",
            await other.ErrorAsync("Blob/copy", new { fromAccountId = ann.AccountId, blobIds = hidden }));
    }

    [Fact]
    public async Task An_upload_is_swept_when_it_is_displaced_or_expired_or_its_user_is_erased()
    {
        var domain = await node.AddTenantAsync();
        using var ann = await node.ConnectAsync($"ann@{domain}");
        using var bob = await node.ConnectAsync($"bob@{domain}");
        List<string> blobs = [await bob.UploadAsync([1])];
        while (blobs.Count < 6)
        {
            blobs.Add(await ann.UploadAsync(new byte[BlobNode.UploadMax]));
        }

        Assert.Null(await ann.ReadBlobAsync(blobs[1]));
        Assert.Equal("101111", await SweepAsync(blobs, hoursLater: 5));
        await node.OkAsync($"user remove {bob.Address} --for-good");
        Assert.Equal("001111", await SweepAsync(blobs, hoursLater: 0));
        Assert.Equal("000000", await SweepAsync(blobs, hoursLater: 2));
        Assert.Empty(await node.SqlAsync("SELECT '' FROM upload"));
    }

    [Fact]
    public async Task An_imported_Email_and_its_upload_do_not_depend_on_each_other()
    {
        using var ann = await node.ConnectAsync($"ann@{await node.AddTenantAsync()}");
        var message = Bytes(Base64("a/b", Noise(200_000)) + "\n");
        var upload = await ann.UploadAsync(message);
        var email = Json($"{{'blobId':'{upload}','mailboxIds':{{'{await ann.FolderAsync("inbox")}':true}}}}");
        var created = (await ann.CallAsync("Email/import", new { emails = new { a = email, b = email } }))["created"]!;
        await ann.CallAsync("Email/set", new { destroy = new[] { created["a"]!["id"] } });

        Assert.Equal("1", await SweepAsync([upload], hoursLater: 5));
        await SweepAsync([upload], hoursLater: 2);

        Assert.Null(await ann.ReadBlobAsync(upload));
        Assert.NotEqual(upload[1..], ((string)created["b"]!["blobId"]!)[1..]);
        Assert.Equal(message, await ann.ReadBlobAsync(created["b"]!["blobId"]));
    }

    [Fact]
    public async Task The_calls_of_a_request_together_copy_no_more_than_is_kept()
    {
        using var ann = await node.ConnectAsync($"ann@{await node.AddTenantAsync()}");
        string[] blobIds = ["B" + (await ann.StoreAsync(Base64("a/b", new byte[280_000])))[1..]];

        var responses = await ann.SendAsync(
            [.. Enumerable.Repeat(("Blob/copy", (object)new { fromAccountId = ann.AccountId, blobIds }), 5)]);

        Assert.NotNull(await ann.ReadBlobAsync(responses[0]![1]!["copied"]![blobIds[0]]));
        Same("'overQuota'", responses[4]![1]!["notCopied"]![blobIds[0]]!["type"]);
    }

    [Fact]
    public async Task A_part_of_a_replaced_draft_serves_only_its_writer_through_many_saves()
    {
        var domain = await node.AddTenantAsync();
        using var ann = await node.ConnectAsync($"ann@{domain}");
        using var bob = await node.ConnectAsync($"bob@{domain}");
        var file = Noise(250_000);
        var upload = await ann.UploadAsync(file);
        var id = await ann.StoreAsync(Base64("a/b", file), "drafts");
        var other = await ann.StoreAsync(Base64("a/b", [1]));
        var first = id[1..];
        await node.OkAsync($"share add {ann.Address} {bob.Address} --folder Drafts --level write");
        var d = Json(
            $"{{'mailboxIds':{{'{await ann.FolderAsync("drafts")}':true}},'attachments':[{{'blobId':'B{first}-1'}}]}}");

        // Together these versions exceed the limit for a user's uploads.
        for (var save = 0; save < 7; save++)
        {
            var set = await ann.CallAsync("Email/set", new { create = new { d }, destroy = new[] { id, other } });
            Assert.Null(set["notCreated"]?.ToJsonString());
            id = (string)set["created"]!["d"]!["id"]!;
        }

        Assert.Equal("11", await SweepAsync([upload, $"U{first}"], hoursLater: 5));
        Assert.Equal(file, await ann.ReadBlobAsync($"B{first}-1"));
        Assert.Equal(file, await ann.ReadBlobAsync($"B{id[1..]}-1"));
        Assert.Null(await ann.ReadBlobAsync($"B{other[1..]}-1"));
        Assert.Null(await bob.ReadBlobAsync($"B{first}-1", ann.AccountId));
        await SweepAsync([], hoursLater: 2);
        Assert.Null(await ann.ReadBlobAsync($"B{first}-1"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_destroyed_draft_is_swept_when_it_expires_or_its_user_is_erased(bool isErased)
    {
        using var ann = await node.ConnectAsync($"ann@{await node.AddTenantAsync()}");
        var id = await ann.StoreAsync(Base64("a/b", [1]), "drafts");
        await ann.CallAsync("Email/set", new { destroy = new[] { id } });

        Assert.Equal("1", await SweepAsync([$"U{id[1..]}"], hoursLater: 5));
        if (isErased)
        {
            await node.OkAsync($"user remove {ann.Address} --for-good");
        }

        Assert.Equal("0", await SweepAsync([$"U{id[1..]}"], hoursLater: isErased ? 0 : 2));
    }

    [Fact]
    public async Task Drafts_that_one_call_destroys_are_kept_only_up_to_the_limit_for_uploads()
    {
        using var ann = await node.ConnectAsync($"ann@{await node.AddTenantAsync()}");
        List<string> destroy = [];
        while (destroy.Count < 6)
        {
            destroy.Add(await ann.StoreAsync(Base64("a/b", Noise(250_000)), "drafts"));
        }

        await ann.CallAsync("Email/set", new { destroy });

        Assert.NotNull(await ann.ReadBlobAsync($"B{destroy[3][1..]}-1"));
        Assert.Null(await ann.ReadBlobAsync($"B{destroy[4][1..]}-1"));
    }

    /// <summary>Returns a digit for each upload: 1 if its body still exists.</summary>
    private async Task<string> SweepAsync(List<string> blobs, long hoursLater)
    {
        await node.SqlAsync("UPDATE upload SET expires = expires - $1", hoursLater * 3_600_000);
        await node.SqlAsync("UPDATE unreferenced SET since = since - $1", hoursLater * 3_600_000);
        var store = node.Running.Node.Store;
        foreach (var job in ((store as SqliteMailStore)?.Sweeper ?? ((PostgresMailStore)store).Sweeper).Jobs)
        {
            for (var step = JobStep.More(); step.IsMore;)
            {
                step = await job.Batch(step.Position, Token);
            }
        }

        return string.Concat(await Task.WhenAll(blobs.Select(async blob =>
            await store.Bodies.ExistsAsync(new(Ids.Parse('U', blob)!.Value), Token) ? "1" : "0")));
    }
}
