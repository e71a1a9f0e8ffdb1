using System.Text.Json.Nodes;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin.RouteReference;

public sealed class RouteReferenceTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Fact]
    public async Task The_reference_of_the_routes_matches_the_OpenAPI_document()
    {
        using var client = node.Client();
        var document = await client.GetStringAsync("/openapi/v1.json", TestContext.Current.CancellationToken);

        GeneratedDocument.AssertAre("routes", new RoutePages(JsonNode.Parse(document)!).Write());
    }

    [Theory]
    [InlineData("""{"type": ["null", "integer"]}""", "integer or null")]
    [InlineData("""{"type": "string", "format": "date-time"}""", "string (date-time)")]
    [InlineData("""{"type": "array", "items": {"enum": ["on", "off"]}}""", "list of (one of `on`, `off`)")]
    [InlineData("""{"type": "object", "additionalProperties": {"type": "string"}}""", "map of string")]
    [InlineData("""{"oneOf": [{"type": "null"}, {"$ref": "#/components/schemas/Plan"}]}""", "[Plan](#plan) or null")]
    public void A_schema_is_described_in_words(string schema, string expected) =>
        Assert.Equal(expected, new SchemaText([]).Describe(JsonNode.Parse(schema)));
}
