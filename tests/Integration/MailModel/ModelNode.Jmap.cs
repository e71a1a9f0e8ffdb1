using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.MailModel;

internal sealed partial class ModelNode
{
    /// <summary>
    /// Imports the message as a draft, submits it, and destroys the draft. JMAP sends to all recipients or to none, so
    /// the client tries again without the refused ones.
    /// </summary>
    public async Task SubmitAsync(ModelMessage message)
    {
        using JmapClient client = new(new($"http://{_node.Endpoint("web")}"), message.User!.Address, Password);
        try
        {
            await client.ConnectAsync();
        }
        catch (HttpRequestException refusal) when (refusal.StatusCode == HttpStatusCode.Unauthorized)
        {
            message.Replies.Add("unauthorized");
            return;
        }

        string blobId = await client.UploadAsync(Encoding.UTF8.GetBytes(message.Text));
        JsonArray prepared = await client.SendAsync(
            ("Email/import", new { emails = new { draft = new { blobId, mailboxIds = new { F1 = true } } } }),
            ("Identity/get", "{}"));
        string? emailId = (string?)prepared[0]![1]!["created"]?["draft"]?["id"];
        string? identityId = (string?)prepared[1]![1]!["list"]?[0]?["id"];
        Assert.True(emailId is not null && identityId is not null, prepared.ToJsonString());
        for (string[] left = message.Recipients; left.Length > 0;)
        {
            var envelope =
                new { mailFrom = new { email = message.Sender }, rcptTo = left.Select(email => new { email }) };
            JsonNode result = await client.CallAsync(
                "EmailSubmission/set",
                new
                {
                    create = new { mail = new { identityId, emailId, envelope } },
                    onSuccessDestroyEmail = new JsonArray("#mail"),
                });
            if (result["notCreated"]?["mail"] is not { } error)
            {
                message.Accepted.AddRange(left);
                message.Id = ((string)result["created"]!["mail"]!["id"]!)[1..];
                return;
            }

            message.Replies.AddRange((string)error["type"]!, (string)error["description"]!);
            left = error["invalidRecipients"] is { } refused ? [.. left.Except(JmapClient.Texts(refused))] : [];
        }

        await client.CallAsync("Email/set", new { destroy = new[] { emailId } });
    }
}
