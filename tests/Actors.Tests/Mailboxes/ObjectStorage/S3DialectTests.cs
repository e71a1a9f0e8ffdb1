using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

/// <summary>Tests the answers in which Google Cloud Storage, Cloudflare R2 and Backblaze B2 differ from S3.</summary>
public sealed class S3DialectTests : IDisposable
{
    private const string Versioned = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
    private const string Noncurrent =
        "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>";

    private const string Store = "0123456789abcdef0123456789abcdef";
    private const string Expire = "<Expiration><Days>90</Days></Expiration>";
    private const string Archive = "<Transition><Days>0</Days><StorageClass>GLACIER</StorageClass></Transition>";
    private const string Tag = "<Tag><Key>deleted</Key><Value>true</Value></Tag>";
    private const string Larger = "<ObjectSizeGreaterThan>131072</ObjectSizeGreaterThan>";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly string _credentials = Path.GetTempFileName();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _listener.Dispose();
        File.Delete(_credentials);
    }

    [Theory]
    [InlineData("NoSuchKey", true)]
    [InlineData("NoSuchBucket", false)]
    public async Task A_missing_key_counts_as_deleted(string code, bool isDeleted)
    {
        using var objects = Open(_ => (404, Error(code)));

        Assert.Equal(isDeleted, await Record.ExceptionAsync(() => objects.DeleteAsync("a", Token)) is null);
    }

    [Theory]
    [InlineData(403, "InvalidObjectState", true, true)]
    [InlineData(500, "InternalError", true, true)]
    [InlineData(500, "InternalError", false, false)]
    [InlineData(403, "AccessDenied", true, false)]
    public async Task An_error_for_one_object_is_its_own_fault_while_the_owner_file_can_be_read(
        int status, string code, bool hasMarker, bool isOwnFault)
    {
        using var objects = Open(request =>
            hasMarker && request.Contains(ObjectStores.MarkerName, StringComparison.Ordinal)
                ? (200, "{}")
                : (status, Error(code)));

        var failure = await Assert.ThrowsAsync<ObjectStoreException>(
            () => objects.GetAsync("a", 0, 10, new MemoryStream(), Token));

        Assert.Equal(isOwnFault ? ObjectFault.Damaged : ObjectFault.Unavailable, failure.Fault);
        Assert.Equal(isOwnFault, failure.IsRefusal);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_owner_file_is_written_at_most_once_a_second_and_also_after_429()
    {
        var times = new ConcurrentQueue<long>();
        using var objects = Open(_ =>
        {
            times.Enqueue(Stopwatch.GetTimestamp());
            return times.Count == 1 ? (429, Error("SlowDown")) : (200, "");
        });

        await objects.PutAsync(ObjectStores.MarkerName, new MemoryStream([1]), Token);
        await objects.PutAsync(ObjectStores.MarkerName, new MemoryStream([2]), Token);

        Assert.Equal(
            [true, true], times.Zip(times.Skip(1), static (a, b) => Stopwatch.GetElapsedTime(a, b).TotalSeconds >= 1));
    }

    [Theory]
    [InlineData(Versioned, null, "Add a lifecycle rule")]
    [InlineData(Versioned, "<Filter><Prefix>logs/</Prefix></Filter>" + Noncurrent, "Add a lifecycle rule")]
    [InlineData(Versioned, "<Filter><Prefix></Prefix></Filter>" + Noncurrent, null)]
    [InlineData(Versioned, "<Filter/>" + Noncurrent, null)]
    [InlineData("<VersioningConfiguration/>", null, null)]
    [InlineData("<VersioningConfiguration/>", "<Expiration><Days>30</Days></Expiration>", "destroys mail")]
    [InlineData(null, null, "Its rules cannot be read")]
    public async Task Versioning_without_a_lifecycle_rule_is_reported(
        string? versioning, string? rule, string? expected)
    {
        using var objects = Open(request =>
            request.StartsWith("HEAD", StringComparison.Ordinal) ? (200, "")
            : versioning is null ? (403, Error("AccessDenied"))
            : request.Contains("?versioning", StringComparison.Ordinal) ? (200, versioning)
            : rule is null ? (404, Error("NoSuchLifecycleConfiguration"))
            : (200, $"<LifecycleConfiguration><Rule><Status>Enabled</Status>{rule}</Rule></LifecycleConfiguration>"));

        Assert.Contains(expected ?? "nothing", await objects.AdviseAsync(Token) ?? "nothing", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("<Filter/>", true)]
    [InlineData("<Prefix>0123</Prefix>", true)]
    [InlineData("<Prefix>logs/</Prefix>", false)]
    [InlineData($"<Filter><Prefix>{Store}/</Prefix></Filter>", true)]
    [InlineData($"<Filter><Prefix>{Store}/bodies/a</Prefix></Filter>", true)]
    [InlineData($"<Filter><Prefix>{Store}/logs/</Prefix></Filter>", false)]
    [InlineData("<Filter><Prefix>bodies/</Prefix></Filter>", false)]
    [InlineData("<Filter><Prefix>abc</Prefix></Filter>", false)]
    [InlineData("<Filter><Prefix>mailcluster-</Prefix></Filter>", true)]
    [InlineData($"<Filter>{Larger}</Filter>", true)]
    [InlineData("<Filter><ObjectSizeLessThan>131072</ObjectSizeLessThan></Filter>", true)]
    [InlineData($"<Filter><And><Prefix>{Store}</Prefix>{Larger}</And></Filter>", true)]
    [InlineData($"<Filter><And><Prefix>logs/</Prefix>{Larger}</And></Filter>", false)]
    [InlineData($"<Filter><And>{Larger}<Prefix>logs/</Prefix></And></Filter>", false)]
    [InlineData($"<Filter>{Tag}</Filter>", false)]
    [InlineData($"<Filter><And><Prefix></Prefix>{Tag}{Larger}</And></Filter>", false)]
    [InlineData("<Filter><Prefix></Prefix><And></And><Tag><Key></Key><Value></Value></Tag></Filter>", true)]
    [InlineData($"<Filter><Prefix></Prefix>{Larger}</Filter>", true)]
    [InlineData($"<Filter><Prefix>logs/</Prefix>{Larger}</Filter>", false)]
    [InlineData($"<Filter><Prefix/><And>{Tag}{Larger}</And></Filter>", false)]
    [InlineData("<s:Filter xmlns:s='urn:s3'><s:Prefix>logs/</s:Prefix></s:Filter>", false)]
    public async Task A_rule_that_expires_or_archives_is_reported_if_it_selects_our_objects(string filter, bool selects)
    {
        var advice = await AdviseAsync(Rule("old", filter + Expire) + Rule("cold", filter + Archive)) ?? "";

        Assert.Equal(selects, advice.Contains("\"old\" expires current objects", StringComparison.Ordinal));
        Assert.Equal(selects, advice.Contains("\"cold\" moves objects", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("STANDARD_IA", null)]
    [InlineData("ONEZONE_IA", null)]
    [InlineData("GLACIER_IR", null)]
    [InlineData("INTELLIGENT_TIERING", null)]
    [InlineData("COLDLINE", null)]
    [InlineData("GLACIER", "until it is restored")]
    [InlineData("DEEP_ARCHIVE", "until it is restored")]
    [InlineData("ARCHIVE", "does not know")]
    [InlineData("CLOUDTIER", "does not know")]
    public async Task A_transition_is_reported_unless_its_class_is_read_at_once(string name, string? expected)
    {
        var advice = await AdviseAsync(Rule(
            "cold",
            "<Transition><Days>30</Days><StorageClass>STANDARD_IA</StorageClass></Transition>"
            + $"<Transition><Date>2030-01-01T00:00:00Z</Date><StorageClass>{name}</StorageClass></Transition>"));

        Assert.Contains(expected ?? "nothing", advice ?? "nothing", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"<Status>Disabled</Status>{Expire}{Archive}", null)]
    [InlineData("<Status>Enabled</Status><Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration>", "destroys")]
    [InlineData(
        "<Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
        + "<NoncurrentVersionTransition><NoncurrentDays>1</NoncurrentDays><StorageClass>GLACIER</StorageClass>"
        + "</NoncurrentVersionTransition>",
        null)]
    [InlineData("<Action><Delete/></Action><Condition><Age>30</Age></Condition>", "no action of S3")]
    public async Task Only_enabled_rules_for_current_objects_are_reported(string rule, string? expected) =>
        Assert.Contains(
            expected ?? "nothing", await AdviseAsync($"<Rule>{rule}</Rule>") ?? "nothing", StringComparison.Ordinal);

    [Fact]
    public async Task Intelligent_tiering_is_reported_if_an_archive_tier_is_on()
    {
        const string Tiers =
            "<ListBucketIntelligentTieringConfigurationsOutput><IntelligentTieringConfiguration><Id>deep</Id>"
            + "<Status>Enabled</Status><Tiering><AccessTier>ARCHIVE_ACCESS</AccessTier><Days>90</Days></Tiering>"
            + "</IntelligentTieringConfiguration></ListBucketIntelligentTieringConfigurationsOutput>";
        var rule = Rule("cold", Archive.Replace("GLACIER", "INTELLIGENT_TIERING", StringComparison.Ordinal));

        Assert.Contains("archive tiers are on", await AdviseAsync(rule, tiers: Tiers), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("abc", true)]
    [InlineData("logs/", false)]
    public async Task Without_a_marker_a_prefix_counts_if_any_store_could_have_it(string prefix, bool selects) =>
        Assert.Equal(
            selects, await AdviseAsync(Rule("old", $"<Prefix>{prefix}</Prefix>{Expire}"), marker: null) is not null);

    [Fact]
    public async Task Many_harmful_rules_are_counted_and_do_not_hide_the_versioning()
    {
        var rules = string.Concat(Enumerable.Range(0, 12).Select(static number => Rule($"r{number}", Expire)));

        var advice = await AdviseAsync(rules, versioning: Versioned);

        Assert.Matches("\"r9\" expires .* 2 more such warnings.* has versioning", advice);
    }

    private static string Rule(string id, string content) =>
        $"<Rule><ID>{id}</ID><Status>Enabled</Status>{content}</Rule>";

    private static string Error(string code) => $"<Error><Code>{code}</Code><Message>Refused</Message></Error>";

    private async Task<string?> AdviseAsync(
        string rules, string versioning = "<VersioningConfiguration/>", string? tiers = null,
        string? marker = $$"""{"store":"{{Store}}"}""")
    {
        var lifecycle = "<?xml version=\"1.0\"?><LifecycleConfiguration "
            + $"xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">{rules}</LifecycleConfiguration>";
        (string Query, string? Body)[] answers =
        [
            ("?versioning", versioning), ("?lifecycle", lifecycle), ("?intelligent-tiering", tiers),
            (ObjectStores.MarkerName, marker),
        ];
        using var objects = Open(request =>
            Array.Find(answers, answer => request.Contains(answer.Query, StringComparison.Ordinal)).Body is { } body
                ? (200, body)
                : (403, Error("AccessDenied")));
        return await objects.AdviseAsync(Token);
    }

    /// <param name="answer">Maps the request line to the status and the body.</param>
    private IObjectStore Open(Func<string, (int Status, string Body)> answer)
    {
        File.WriteAllText(_credentials, "aws_access_key_id = test\naws_secret_access_key = test\n");
        _listener.Start();
        _ = ServeAsync(answer);
        return ObjectStores.Open(new(ObjectStoreKind.S3)
        {
            Endpoint = $"http://{_listener.LocalEndpoint}", Bucket = "mail", CredentialsFile = _credentials,
            Timeout = TimeSpan.FromMinutes(1),
        });
    }

    /// <summary>It ends with an exception when the listener is disposed.</summary>
    private async Task ServeAsync(Func<string, (int Status, string Body)> answer)
    {
        while (true)
        {
            using var client = await _listener.AcceptTcpClientAsync(Token);
            using var reader = new StreamReader(client.GetStream(), Encoding.Latin1);
            var (request, length) = (await reader.ReadLineAsync(Token), 0);
            while (await reader.ReadLineAsync(Token) is { Length: > 0 } field)
            {
                length = field.Split(": ") is ["Content-Length", var value]
                    ? int.Parse(value, CultureInfo.InvariantCulture) : length;
            }

            _ = length == 0 ? 0 : await reader.ReadBlockAsync(new char[length], Token);
            var (status, body) = answer(request!);
            await client.GetStream().WriteAsync(
                Encoding.ASCII.GetBytes(
                    $"HTTP/1.1 {status} -\r\nConnection: close\r\nx-amz-version-id: 7\r\n"
                    + $"Content-Length: {body.Length}\r\n\r\n{body}"),
                Token);
        }
    }
}
