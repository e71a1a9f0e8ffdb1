using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Admin.Http.Document;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin.Document;

/// <summary>Checks that the OpenAPI document has the form that generators of clients need.</summary>
[Trait("Tier", "full")]
public sealed partial class DocumentShapeTests(RunningNode node) : IClassFixture<RunningNode>
{
    /// <summary>Strings that look like choices, but whose values are not fixed.</summary>
    private static readonly string[] OpenStrings =
    [
        // Each feature adds its own.
        "AuditView.action", "listAudit.Action", "ReferenceView.kind",

        // The sender of a report chooses them.
        "TlsResultView.outcome", "TlsResultView.policy",

        // A URL and a sentence.
        "ProblemDetails.type", "WebhookEventView.outcome",
    ];

    [Fact]
    public async Task Each_value_has_one_type()
    {
        var values = ValuesOf(await ApiDocument.FetchAsync(node));

        Assert.Empty(
            from value in values
            from schema in value.Schema.WithSubschemas()
            let types = schema.Types().Count(type => type != "null")
            where types != 1 && schema.Types() is not ["null"] && schema["$ref"] is null && schema["oneOf"] is null
            select value.Name);
    }

    [Fact]
    public async Task Each_object_describes_its_members()
    {
        var values = ValuesOf(await ApiDocument.FetchAsync(node));

        Assert.Empty(
            from value in values
            from schema in value.Schema.WithSubschemas()
            where schema.Types().Contains("object")
            where schema["properties"] is null && schema["additionalProperties"] is not JsonObject
            select value.Name);
    }

    [Fact]
    public async Task A_string_that_looks_like_a_choice_lists_its_values()
    {
        var values = ValuesOf(await ApiDocument.FetchAsync(node));

        var unlisted =
            from value in values
            let text = value.Schema["items"] as JsonObject ?? value.Schema
            where text.Types().Contains("string") && text["enum"] is null
            where ChoiceName().IsMatch(value.Name) || ListOfWords().IsMatch(value.Description)
            select value.Name;

        var missing = unlisted.Except(OpenStrings);
        var stale = OpenStrings.Except(unlisted);
        Assert.True(!missing.Any(), $"Declare the choice, or add it to OpenStrings: {string.Join(", ", missing)}");
        Assert.Empty(stale);
    }

    /// <summary>Some lists have no home in the code but their description, so the two must not drift apart.</summary>
    [Fact]
    public async Task A_choice_has_each_word_that_its_description_lists()
    {
        var values = ValuesOf(await ApiDocument.FetchAsync(node));

        Assert.Empty(
            from value in values
            let words = (value.Schema["items"] ?? value.Schema)["enum"]?.AsArray().Select(word => (string?)word)
            where words is not null
            from listed in ListOfWords().Match(value.Description).Groups["word"].Captures
            where listed.Value != "both" && !words.Contains(listed.Value)
            select $"{value.Name}: {listed.Value}");
    }

    [Fact]
    public async Task An_enum_has_null_exactly_if_its_type_has()
    {
        var values = ValuesOf(await ApiDocument.FetchAsync(node));

        Assert.Empty(
            from value in values
            from schema in value.Schema.WithSubschemas()
            where schema["enum"] is JsonArray words && words.Contains(null) != schema.Types().Contains("null")
            select value.Name);
    }

    [Fact]
    public async Task Each_operation_has_a_success_and_its_errors_as_problem_details()
    {
        var document = await ApiDocument.FetchAsync(node);

        Assert.All(ApiDocument.AdminOperationsOf(document), route =>
        {
            var responses = route.Operation["responses"].Members().ToLookup(response => response.Name[0] == '2');
            Assert.NotEmpty(responses[true]);
            Assert.All(responses[true], success =>
                Assert.Equal(success.Name != "204", success.Value.ContentSchemas().Any()));
            Assert.Superset(
                new HashSet<string> { "400", "401", "403", "500", "503" },
                responses[false].Select(error => error.Name).ToHashSet());
            Assert.All(responses[false], error =>
            {
                Assert.Equal("application/problem+json", Assert.Single(error.Value["content"].Members()).Name);
                Assert.Equal("ProblemDetails", Assert.Single(error.Value.ContentSchemas()).ReferencedName());
            });
        });
    }

    [Fact]
    public async Task The_error_codes_are_those_of_the_manual()
    {
        var document = await ApiDocument.FetchAsync(node);
        var manual = await File.ReadAllTextAsync(
            Path.Combine(RepositoryRoot.Find(), "docs/billing.md"), TestContext.Current.CancellationToken);

        var listed = ErrorRow().Matches(manual).SelectMany(row => row.Groups["code"].Captures);
        var codes = document.Schemas()["ProblemDetails"]!["properties"]!["code"]!["enum"]!.AsArray();

        Assert.Equal(listed.Select(code => code.Value).Order(), codes.Select(code => (string)code!).Order());
    }

    [Fact]
    public async Task A_type_that_is_read_and_written_has_a_stricter_schema_for_responses()
    {
        var schemas = (await ApiDocument.FetchAsync(node)).Schemas();

        Assert.Equal("""["enabled"]""", schemas["QuarantineSettings"]!["required"]!.ToJsonString());
        Assert.Equal(
            """["enabled","keepFor","users","digest"]""",
            schemas["QuarantineSettingsOutput"]!["required"]!.ToJsonString());
    }

    /// <summary>A generated client has these names in its code.</summary>
    [Theory]
    [InlineData("listUsageDays", "After")]
    [InlineData("listUsageDays", "TenantId")]
    [InlineData("previewPublishing", "replace")]
    public async Task A_query_parameter_keeps_its_released_spelling(string operation, string name)
    {
        var document = await ApiDocument.FetchAsync(node);

        Assert.Equal(name, (string?)document.Parameter(operation, name)["name"]);
    }

    [Fact]
    public async Task A_value_that_accepts_less_than_its_type_says_so()
    {
        var document = await ApiDocument.FetchAsync(node);
        var sending = document.Schemas()["PlanDefinition"]!["properties"]!["sending"]!.AsObject();

        Assert.Equal("date", (string?)document.Parameter("listUsageDays", "From")["schema"]!["format"]);
        Assert.Equal("date", (string?)document.Parameter("listUsageDays", "To")["schema"]!["format"]);
        Assert.EndsWith(
            "mx, spf, dkim, dmarc, optional", DescriptionOf(document.Parameter("previewPublishing", "replace")),
            StringComparison.Ordinal);
        Assert.EndsWith(
            "fields destinationMessagesPerMinute, destinationConnections, hideClientAddress, arcSealing, arcDomain",
            DescriptionOf(sending), StringComparison.Ordinal);
    }

    /// <summary>Returns all properties, parameters and bodies.</summary>
    private static List<Value> ValuesOf(JsonObject document)
    {
        var properties =
            from owner in document.Schemas().Members()
            from property in owner.Value["properties"].Members()
            select new Value($"{owner.Name}.{property.Name}", property.Value, DescriptionOf(property.Value));
        var parameters =
            from route in document.Operations()
            from parameter in route.Operation.Parameters()
            let name = $"{route.Operation["operationId"]}.{parameter["name"]}"
            select new Value(name, parameter["schema"]!.AsObject(), DescriptionOf(parameter));
        var others = document.Schemas().Members().Select(schema => new Value($"{schema.Name} itself", schema.Value, ""))
            .Concat(document.RequestSchemas().Concat(document.ResponseSchemas())
                .Select(body => new Value($"{body.GetPath()} itself", body, "")));
        return [.. properties, .. parameters, .. others];
    }

    private static string DescriptionOf(JsonObject described) => (string?)described["description"] ?? "";

    [GeneratedRegex(
        @"\.(state|status|kind|type|role|mode|scope|action|events?|level|outcome|result|protocol|format|algorithms?)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex ChoiceName();

    /// <summary>Matches a list such as "open, done or skipped" at the start of a text, or after a colon.</summary>
    [GeneratedRegex(@"(?:^|: )(?:(?<word>[a-z0-9_-]+), )*(?<word>[a-z0-9_-]+) or (?<word>[a-z0-9_-]+)(?:$|[.;:])")]
    private static partial Regex ListOfWords();

    [GeneratedRegex(@"^\| [0-9, ]+ \| (?:`(?<code>[a-z-]+)`(?:, )?)+ \|", RegexOptions.Multiline)]
    private static partial Regex ErrorRow();

    private sealed record Value(string Name, JsonObject Schema, string Description);
}
