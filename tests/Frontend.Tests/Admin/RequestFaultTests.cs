using System.Text;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin;

[Collection(nameof(SqliteNode))]
public sealed class RequestFaultTests(SqliteNode node)
{
    private const string TypeNames = @"MailCluster\.|System\.|\.NET|Nullable|Int32|NewUser|\bbool\b|isFinalBlock";

    [Theory]
    [InlineData("POST", "users", "{}", "address")]
    [InlineData("POST", "users", """{"address":null}""", "must not be null")]
    [InlineData("POST", "users", """{"address":"a@b.test","pasword":"x"}""", "pasword")]
    [InlineData("POST", "users", """{"address":1}""", "wrong type")]
    [InlineData("POST", "users", "[]", "wrong type")]
    [InlineData("POST", "users", "null", "needs a JSON object")]
    [InlineData("POST", "users", "", "needs a JSON object")]
    [InlineData("POST", "imports", """{"users":[{}],"aliases":[]}""", "address")]
    [InlineData("GET", "domains?limit=many", "", "invalid")]
    [InlineData("DELETE", "users/a@b.test?forGood=yes", "", "invalid")]
    public async Task An_unreadable_request_is_explained_without_type_names(
        string method, string path, string body, string expected)
    {
        using var api = node.Running.Client();
        using var request = new HttpRequestMessage(new(method), $"/admin/v1/{path}");
        request.Content = new StringContent(body, Encoding.UTF8, "application/json");

        using var answer = await api.SendAsync(request, TestContext.Current.CancellationToken);

        var text = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.Contains(expected, text, StringComparison.Ordinal);
        Assert.DoesNotMatch(TypeNames, text);
    }

    [Fact]
    public Task An_unreadable_option_is_explained_without_type_names() =>
        node.RefusedAsync("'--hours' as a whole number.", "user invite a@b.test --hours soon");
}
