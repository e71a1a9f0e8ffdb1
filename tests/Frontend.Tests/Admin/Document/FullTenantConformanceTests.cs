using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.Document;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin.Document;

/// <summary>Compares real HTTP responses with the OpenAPI document, on a tenant that uses every feature.</summary>
[Trait("Tier", "full")]
public sealed partial class FullTenantConformanceTests(EncryptedNode node) : IClassFixture<EncryptedNode>
{
    private const string Json = "application/json";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Everything_that_can_be_read_is_what_the_document_says()
    {
        var tenant = (await FullTenant.AddAsync(node)).Name;
        using var session = await node.LogInAsync($"bob@{tenant}", await AddAppPasswordAsync(tenant));
        var root = await ApiDocument.FetchAsync(node.Running);
        var document = new ApiDocument(root);
        var patterns = ApiDocument.AdminOperationsOf(root).Where(route => route.Method == "get")
            .Select(route => route.Path[(AdminEndpoints.Prefix.Length + 1)..]).ToList();
        List<string> faults = [];
        HashSet<string> found = [];

        foreach (var pattern in patterns)
        {
            foreach (var path in PathsOf(pattern, tenant))
            {
                var (status, mediaType, body) = await SendAsync("GET", path);
                faults.AddRange(document.FaultsOfResponse($"GET {pattern}", status, mediaType, body));
                if (status == 200)
                {
                    found.Add(pattern);
                }
            }
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults.Distinct()));
        Assert.True(found.Count > 0.85 * patterns.Count, string.Join('\n', patterns.Except(found)));
    }

    [Theory]
    [InlineData("POST tenants", "{", Json, 400)]
    [InlineData("POST tenants", "name=a", "text/plain", 415)]
    [InlineData("POST imports", "name=a", "text/plain", 415)]
    [InlineData("GET tenants", null, null, 401)]
    public async Task An_error_before_the_operation_is_what_the_document_says(
        string route, string? request, string? type, int expected)
    {
        var document = new ApiDocument(await ApiDocument.FetchAsync(node.Running));
        var parts = route.Split(' ');

        var (status, mediaType, body) =
            await SendAsync(parts[0], parts[1], request, type, expected == 401 ? "wrong" : null);

        Assert.Equal(expected, status);
        Assert.Empty(document.FaultsOfResponse(route, status, mediaType, body));
    }

    [Theory]
    [InlineData("dmarc", """{"type":"string","enum":["none","refuse"]}""", "/dmarc is none of")]
    [InlineData("domains", """{"type":"string"}""", "/domains is Number")]
    [InlineData("maxUsers", """{"type":"integer"}""", "/maxUsers is Null")]
    [InlineData("suspended", null, "has the unknown field suspended")]
    public async Task A_fault_in_the_document_is_found(string property, string? schema, string expected)
    {
        var root = await ApiDocument.FetchAsync(node.Running);
        var properties = root.Schemas()["TenantView"]!["properties"]!.AsObject();
        properties.Remove(property);
        if (schema is not null)
        {
            properties[property] = JsonNode.Parse(schema);
        }

        var (status, mediaType, body) = await SendAsync("GET", $"tenants/{await node.AddTenantAsync()}");

        var faults = new ApiDocument(root).FaultsOfResponse("GET tenants/{name}", status, mediaType, body);
        Assert.Contains(expected, Assert.Single(faults), StringComparison.Ordinal);
    }

    /// <summary>Returns the pattern with each combination of the names that the tenant's objects have.</summary>
    private static IEnumerable<string> PathsOf(string pattern, string tenant)
    {
        if (Placeholder().Match(pattern) is not { Success: true } first)
        {
            return [pattern];
        }

        string[] addresses = [$"ann@{tenant}", $"bob@{tenant}", $"dee@{tenant}", $"info@{tenant}", $"team@{tenant}"];
        string[] values = first.Groups[1].Value switch
        {
            "address" => addresses,
            "domain" => [tenant],
            "kind" => ["calendars", "contacts"],
            "group" => ["Team"],
            "script" => ["own", "all"],
            "name" => [tenant, .. addresses, $"boss@{tenant}", FullTenant.Pool, "reports", "phone", "Work", "a"],
            _ => ["1"],
        };
        return values.SelectMany(value => PathsOf(Placeholder().Replace(pattern, value, count: 1), tenant));
    }

    [GeneratedRegex(@"\{(\w+)\}")]
    private static partial Regex Placeholder();

    /// <summary>The tenant requires a second factor, so a mail client needs an app password.</summary>
    private async Task<string> AddAppPasswordAsync(string tenant)
    {
        var (_, _, body) = await SendAsync("POST", $"users/bob@{tenant}/app-passwords", """{"name":"phone"}""", Json);
        return (string)JsonNode.Parse(body)!["password"]!;
    }

    private async Task<(int Status, string MediaType, string Body)> SendAsync(
        string method, string path, string? body = null, string? type = null, string? token = null)
    {
        using var client = node.Running.Client(token);
        using var request = new HttpRequestMessage(new HttpMethod(method), $"{AdminEndpoints.Prefix}/{path}");
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, type);
        using var response = await client.SendAsync(request, Cancelled);
        var mediaType = response.Content.Headers.ContentType?.MediaType ?? "none";
        return ((int)response.StatusCode, mediaType, await response.Content.ReadAsStringAsync(Cancelled));
    }
}
