using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Sasl;
using MailCluster.Frontend.Tests.Edge;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Intake.Inspection;
using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using Xunit;
using HeaderField = MailCluster.Intake.Inspection.HeaderField;

namespace MailCluster.Frontend.Tests.Filters.Sieve;

/// <param name="Flags">The system flags, followed by the keywords.</param>
internal sealed record FiledMessage(string Folder, string Flags, string Text, uint WireOctets)
{
    public string Subject =>
        Text.Split("\r\n").First(line => line.StartsWith("Subject:", StringComparison.Ordinal))[9..];

    public override string ToString() => $"{Folder}: {Subject} {Flags}".TrimEnd();
}

/// <summary>Sends mail to the users of one domain by SMTP, and reads where it has ended up.</summary>
internal sealed class FilteredMail(ManagedNode node, string domain)
{
    public const string Require =
        """
        require ["body", "copy", "duplicate", "editheader", "enotify", "envelope", "environment", "ereject", "fileinto",
          "imap4flags", "include", "mailbox", "regex", "reject", "relational", "comparator-i;ascii-numeric", "spamtest",
          "special-use", "subaddress", "vacation", "variables", "mime", "foreverypart", "extracttext"];
        """;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private IMailStore Store => node.Running.Node.Store;

    public string Domain => domain;

    /// <summary>Follows the address in every RCPT.</summary>
    public string RecipientParameters { get; set; } = "";

    /// <summary>Adds a tenant with the users ann, bob, cy and di.</summary>
    public static async Task<FilteredMail> NewAsync(ManagedNode node)
    {
        var (domain, directory) = (node.NewName(), node.Running.Node.Store.Directory);
        await directory.AddDomainAsync(domain, domain, Cancelled);
        await directory.AddAccountsAsync(domain, [("ann", null), ("bob", null), ("cy", null), ("di", null)], Cancelled);
        return new(node, domain);
    }

    /// <summary>The script gets the "require" of all extensions, and "@@" stands for the domain.</summary>
    public Task UseAsync(string user, string script) => PutAsync(new($"{user}@{domain}"), "main", script);

    public async Task PutAsync(SieveScope scope, string name, string script, bool activates = true) => Assert.Null(
        await node.Service<SieveOperations>().PutAsync(
            Caller.Host, scope, name, new(Require + Fill(script), activates), null, Cancelled));

    /// <returns>The reply to the message. When it returns, the local deliveries that it caused have ended.</returns>
    public async Task<string> SendAsync(
        string to, string subject, string header = "", string body = "text", bool isJunk = false, string from = "di@@",
        OriginResult? spf = null)
    {
        var options = node.Running.Node.Options.Smtp.Bindings[0] with
        {
            MessageRateLimit = null, TarpitInterval = TimeSpan.Zero,
        };
        var binding = EdgeEndpoints.Smtp(
            options, "mx.example.test", node.Service<SaslOffer>(), canTls: false, canSend: true);
        var client = new PipeClient(node.Running, binding with
        {
            Inspectors = [new Judge(isJunk, spf)], AuthservId = spf is null ? null : "mx.example.test",
        });
        await client.ReadAsync();
        await client.SendAsync("EHLO client\r\n");
        await client.ReadRepliesAsync(1);
        await client.AskAsync($"MAIL FROM:<{Fill(from)}>");
        foreach (var user in to.Split(' '))
        {
            Assert.StartsWith(
                "250", await client.AskAsync($"RCPT TO:<{user}@{domain}>{RecipientParameters}"),
                StringComparison.Ordinal);
        }

        await client.AskAsync("DATA");
        await client.SendAsync(
            Fill($"From: di@@\r\nTo: {to.Split(' ')[0]}@@\r\nSubject: {subject}\r\n{header}\r\n{body}\r\n.\r\n"));
        var reply = string.Concat(await client.ReadRepliesAsync(1));
        await client.AskAsync("QUIT");
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (await node.SqlAsync(
            "SELECT recipient FROM spool WHERE local AND recipient LIKE $1", $"%@{domain}") is not [])
        {
            await polls.WaitForNextTickAsync(Cancelled);
        }

        return reply;
    }

    /// <summary>Returns the user's messages in the order of their arrival.</summary>
    public async Task<List<FiledMessage>> ReadAsync(string user)
    {
        var mailbox = (await Store.Directory.FindAccountAsync(user, domain, Cancelled))!.Id.Mailbox;
        List<(MessageNumber Number, FiledMessage Message)> found = [];
        foreach (var folder in (await Store.Folders.ListAsync(mailbox, false, Cancelled))!.Folders)
        {
            var view = (await Store.Folders.LoadAsync(mailbox, folder.Id, Cancelled))!;
            for (var at = 0; at < view.Count; at++)
            {
                var (message, bytes) = (view[at], new byte[view[at].Octets]);
                Assert.Equal(bytes.Length, await Store.Bodies.ReadAsync(message.Body, 0, bytes, Cancelled));
                var flags = view.Keywords.Where((_, bit) => (message.Keywords >> bit & 1) != 0)
                    .Prepend(message.Flags == MessageAttributes.None ? "" : message.Flags.ToString());
                found.Add((message.Number, new(
                    folder.Name, string.Join(' ', flags).Trim(), Encoding.UTF8.GetString(bytes), message.WireOctets)));
            }
        }

        return [.. found.OrderBy(each => each.Number).Select(each => each.Message)];
    }

    public async Task AssertHasAsync(string user, params string[] expected) =>
        Assert.Equal(expected, (await ReadAsync(user)).Select(message => message.ToString()));

    public async Task AssertTracedAsync(string user, params string[] reasons)
    {
        var trace = await node.OkAsync($"trace --address {user}@{domain}");
        Assert.All(reasons, reason => Assert.Contains(Fill(reason), trace, StringComparison.Ordinal));
    }

    /// <summary>Returns the delivery fields of a user's copy.</summary>
    public string FieldsOf(string user, string? recipient = null) =>
        Fill($"Delivered-To: {user}@@\r\nX-Original-To: {recipient ?? user}@@\r\n");

    private string Fill(string text) => text.Replace("@@", $"@{domain}", StringComparison.Ordinal);

    private sealed class Judge(bool isJunk, OriginResult? spf) : IMessageInspector
    {
        public ValueTask<InspectionVerdict> InspectAsync(
            ArrivedMessage message, CancellationToken cancellationToken)
        {
            message.Findings.Origin = spf is { } code
                ? new([new(OriginMethod.Spf, code, "why", [])], default, default, "", false) : null;
            return ValueTask.FromResult<InspectionVerdict>(new InspectionVerdict.Pass
            {
                IsJunk = isJunk, Fields = spf is { } result ? [FieldOf(result)] : [],
            });
        }

        private static HeaderField FieldOf(OriginResult result)
        {
            var field = Encoding.ASCII.GetString(ResultsField.Write(
                "mx.example.test", [new(OriginMethod.Spf, result, "why", []), new(OriginMethod.Arc, default, "", [])]));
            return new("Authentication-Results", field.Split(':', 2)[1].TrimEnd());
        }
    }
}
