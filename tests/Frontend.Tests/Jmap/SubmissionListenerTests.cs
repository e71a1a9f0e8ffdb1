using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Options;
using MailCluster.Testing;
using Microsoft.Extensions.Configuration;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

public sealed class SubmissionListenerTests
{
    [Fact]
    public async Task The_milters_and_allowed_users_of_the_listener_apply_but_not_its_relay_networks()
    {
        await using var filter = new ScriptedFilter(
            ScriptedFilter.Answering(new Dictionary<char, string[]> { ['E'] = [@"y550 5.7.1 Virus found\x00"] }));
        await using var node = new JmapNode();
        foreach (var (key, value) in new Dictionary<string, string>
        {
            ["Name"] = "submission", ["Role"] = "Submission", ["Endpoint"] = "127.0.0.1:0",
            ["Milters:0:Address"] = filter.Address, ["AllowedUsers:0"] = "user1@example.org",
            ["RelayFrom:0"] = "127.0.0.1",
        })
        {
            node.Running.Settings[$"Smtp:Bindings:1:{key}"] = value;
        }

        await node.InitializeAsync();
        using var allowed = await node.NewUserAsync();
        using var other = await node.NewUserAsync();

        Assert.Equal("forbiddenToSend 550 5.7.1 Virus found", await RefusalAsync(allowed, allowed.Address));
        Assert.StartsWith("forbiddenFrom ", await RefusalAsync(allowed, other.Address), StringComparison.Ordinal);
        Assert.Equal("forbiddenToSend 421 4.3.2 Service not available", await RefusalAsync(other, other.Address));
        Assert.Contains(filter.Heard, packet => packet.Contains("auth_authen", StringComparison.Ordinal));
    }

    [Fact]
    public void An_unknown_submission_listener_is_a_configuration_error()
    {
        var settings = new ConfigurationBuilder()
            .AddInMemoryCollection([new("MailCluster:Jmap:SubmissionBinding", "missing")]).Build();

        var fault = Assert.ThrowsAny<Exception>(() => ConfigurationLoader.Load(settings, null, null));

        Assert.Contains("SubmissionBinding", fault.Message, StringComparison.Ordinal);
    }

    private static async Task<string> RefusalAsync(JmapClient client, string from)
    {
        var blobId = await client.UploadAsync(Encoding.ASCII.GetBytes($"From: {from}\nTo: postmaster@example.net\n\n"));
        var draft = new { blobId, mailboxIds = new JsonObject { [await client.FolderAsync("drafts")] = true } };
        var responses = await client.SendAsync(
            ("Identity/set", new { create = new { me = new { email = client.Address } } }),
            ("Email/import", new { emails = new { draft } }),
            ("EmailSubmission/set", new { create = new { k = new { identityId = "#me", emailId = "#draft" } } }));
        return responses[2]![1]!["notCreated"]?["k"] is { } error
            ? $"{error["type"]} {error["description"]}" : responses.ToJsonString();
    }
}
