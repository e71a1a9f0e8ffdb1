using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Frontend.Tests.Edge;
using MailCluster.Intake.Inspection;
using MailCluster.Remote.Milter;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Smtp;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters;

/// <summary>Tests the inspection of messages between the end of the data and the 250 reply.</summary>
public sealed class InspectionTests(RunningNode node) : IClassFixture<RunningNode>
{
    private const string Letter = "Subject: first\r\nX-Spam: yes\r\nTo: alice\r\nX-Spam: really\r\n\r\nHello\r\n";

    private static int _users;

    private readonly string _user = $"user{Interlocked.Increment(ref _users)}@inspected.test";

    [Fact]
    public async Task Each_inspector_sees_the_message_with_the_changes_of_those_before()
    {
        var shown = new List<string>();
        var first = new Inspector(async message =>
        {
            shown.Add(await TextAsync(message));
            return new InspectionVerdict.Pass
            {
                Fields = [new("Authentication-Results", "mx; spf=pass\r\n smtp.mailfrom=b.test"), new("X-Second", "2")],
                Changes = [new("x-spam", 2, null), new("Subject", 1, "other"), new("X-None", 1, "new")],
            };
        });
        var second = new Inspector(async message =>
        {
            shown.Add(await TextAsync(message));
            return InspectionVerdict.Pass.Unchanged;
        });

        Assert.StartsWith("250 2.0.0", await SendAsync(Letter, first, second), StringComparison.Ordinal);

        const string changed = "Authentication-Results: mx; spf=pass\r\n smtp.mailfrom=b.test\r\nX-Second: 2\r\n"
            + "X-None: new\r\nSubject: other\r\nX-Spam: yes\r\nTo: alice\r\n\r\nHello\r\n";
        Assert.Equal([Letter, changed], shown);
        var stored = await FetchAsync();
        Assert.EndsWith("\r\n" + changed, stored, StringComparison.Ordinal);
        Assert.StartsWith($"Return-Path: <a@b.test>\r\n{FieldsOf(_user)}Received: ", stored, StringComparison.Ordinal);
    }

    /// <summary>
    /// The start of the message is in memory and the rest is staged. The size that RETR announces must match.
    /// </summary>
    [Fact]
    public async Task A_big_message_is_read_whole_before_it_is_accepted()
    {
        var lines = Enumerable.Range(0, 40_000).Select(line => $"line {line}\n");
        var letter = $"Subject: big\r\n\r\n{string.Concat(lines)}end\r\n";
        var shown = "";
        var inspector = new Inspector(async message =>
        {
            shown = await TextAsync(message);
            return new InspectionVerdict.Pass { Fields = [new("X-Seen", "yes")] };
        });

        Assert.StartsWith("250", await SendAsync(letter, inspector), StringComparison.Ordinal);

        Assert.Equal(letter, shown);
        Assert.EndsWith(
            "\r\nX-Seen: yes\r\n" + letter.Replace("\r\n", "\n", StringComparison.Ordinal)
                .Replace("\n", "\r\n", StringComparison.Ordinal),
            await FetchAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_first_refusal_ends_the_inspection_but_not_the_session()
    {
        var refusing = new Inspector(_ => Task.FromResult<InspectionVerdict>(
            new InspectionVerdict.Refuse(new SmtpReply(550, "5.7.1", "Not here"))));
        var never = new Inspector(_ => throw new InvalidOperationException("A refused message is not looked at."));

        var client = await AddressedAsync(refusing, never);
        Assert.Equal("550 5.7.1 Not here\r\n", await DataAsync(client, Letter));
        Assert.StartsWith("250", await client.AskAsync("MAIL FROM:<a@b.test>"), StringComparison.Ordinal);

        Assert.Equal("+OK 0 0\r\n", await StatAsync());
    }

    [Fact]
    public async Task A_discarded_message_is_acknowledged_as_accepted()
    {
        var inspector = new Inspector(_ => Task.FromResult<InspectionVerdict>(InspectionVerdict.Discard.Instance));

        Assert.StartsWith("250 2.0.0 OK queued as ", await SendAsync(Letter, inspector), StringComparison.Ordinal);
        Assert.Equal("+OK 0 0\r\n", await StatAsync());
    }

    [Fact]
    public async Task A_message_without_recipients_left_is_thrown_away()
    {
        var inspector = new Inspector(_ => Task.FromResult<InspectionVerdict>(
            new InspectionVerdict.Pass { WithoutRecipients = [0] }));

        Assert.StartsWith("250", await SendAsync(Letter, inspector), StringComparison.Ordinal);
        Assert.Equal("+OK 0 0\r\n", await StatAsync());
    }

    [Fact]
    public async Task Junk_gets_its_folder_before_the_first_imap_login_and_after_its_user_deleted_it()
    {
        var inspector = new Inspector(_ => Task.FromResult<InspectionVerdict>(
            new InspectionVerdict.Pass { IsJunk = true }));

        Assert.StartsWith("250", await SendAsync(Letter, inspector), StringComparison.Ordinal);
        Assert.Equal((0, 1), await CountAsync());
        var folders = node.Node.Services.GetRequiredService<OpenFolders>();
        var first = await folders.ListAsync(await MailboxAsync(), false, TestContext.Current.CancellationToken);
        Assert.Equal(SpecialUses.All, first!.Folders.Select(folder => folder.SpecialUse).OfType<string>());
        Assert.Equal(first.Folders.Select(folder => folder.Name).Order(), first.Subscribed.Order());

        await folders.ChangeAsync(await MailboxAsync(), new MailboxChange.DeleteFolder(first.Find("Junk")!.Id), []);
        Assert.StartsWith("250", await SendAsync(Letter, inspector), StringComparison.Ordinal);
        Assert.Equal((0, 1), await CountAsync());
    }

    /// <summary>The sender has added "X-Spam: yes", which has no effect on its own.</summary>
    [Theory]
    [InlineData(@"i\x00\x00\x00\x01X-Spam\x00Yes\x00", null, true)]
    [InlineData(@"m\x00\x00\x00\x01X-Spam\x00Yes\x00", null, true)]
    [InlineData(@"hx-spam-status\x00 YES, score=7.1\x00", null, true)]
    [InlineData(@"hX-Virus-Status\x00Infected (Own.Virus)\x00", null, true)]
    [InlineData(@"qvirus\x00", null, true)]
    [InlineData(@"hX-Virus-Status\x00Clean\x00", null, false)]
    [InlineData(@"hX-Spam-Status\x00No, tests=BAYES_00\x00", null, false)]
    [InlineData(@"hX-Spam\x00Yesterday\x00", null, false)]
    [InlineData(@"m\x00\x00\x00\x01X-Spam\x00\x00", null, false)]
    [InlineData(@"hX-Bulk\x00anything\x00", "X-Bulk", true)]
    [InlineData(@"hX-Spam\x00Yes\x00", "X-Bulk: true", false)]
    public async Task A_message_is_junk_when_a_milter_marks_it_in_the_header(string change, string? field, bool isJunk)
    {
        await using var filter = new ScriptedFilter(
            ScriptedFilter.Answering(new Dictionary<char, string[]> { ['E'] = [change, "c"] }));
        var milter = Milter(filter.Address, options => field is null ? options : options with { JunkFields = [field] });

        Assert.StartsWith("250", await SendAsync(Letter, milter), StringComparison.Ordinal);

        Assert.Equal(isJunk ? (0, 1) : (1, 0), await CountAsync());
    }

    /// <summary>The field that cannot be removed could be a forged one.</summary>
    [Fact]
    public async Task A_message_whose_field_is_out_of_reach_is_refused()
    {
        var padding = string.Concat(Enumerable.Range(0, 1200).Select(field => $"X-{field}: {new string('x', 60)}\r\n"));
        var inspector = new Inspector(_ => Task.FromResult<InspectionVerdict>(
            new InspectionVerdict.Pass { Changes = [new("X-Spam", 1, null)] }));

        Assert.StartsWith("552 5.3.4", await SendAsync(padding + Letter, inspector), StringComparison.Ordinal);
        Assert.StartsWith("250", await SendAsync(Letter + padding, inspector), StringComparison.Ordinal);
    }

    /// <summary>Tests the whole path from a milter's reply to the message that the user retrieves.</summary>
    [Fact]
    public async Task A_milter_changes_the_header_of_a_message()
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['E'] = [@"hX-Level\x00high\x00", @"m\x00\x00\x00\x02X-Spam\x00\x00", "c"],
        }));

        Assert.StartsWith("250 2.0.0", await SendAsync(Letter, Milter(filter.Address)), StringComparison.Ordinal);

        Assert.EndsWith("\r\nX-Level: high\r\nSubject: first\r\nX-Spam: yes\r\nTo: alice\r\n\r\nHello\r\n",
            await FetchAsync(), StringComparison.Ordinal);
        Assert.Contains($@"R<{_user}>\x00", filter.Heard);
        Assert.Contains(@"LSubject\x00first\x00", filter.Heard);
        Assert.DoesNotContain(filter.Heard, packet => packet.StartsWith("LReceived", StringComparison.Ordinal));
    }

    /// <summary>A recipient that RCPT would reject is not added, and the message is delivered to the others.</summary>
    [Fact]
    public async Task A_milter_changes_sender_and_recipients_and_writes_another_body()
    {
        await AddUserAsync("archive@inspected.test");
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['E'] =
            [
                @"+<archive@inspected.test>\x00", @"2<nobody@inspected.test>\x00NOTIFY=NEVER\x00",
                @"+<anybody@elsewhere.test>\x00", @"+<no address>\x00", @"e<list@b.test>\x00", @"bNew\r\nte",
                @"m\x00\x00\x00\x01Subject\x00new\x00", @"bxt\r\n", "c",
            ],
        }));
        using var http = node.Client();

        Assert.StartsWith("250 2.0.0", await SendAsync(Letter, Milter(filter.Address)), StringComparison.Ordinal);

        var stored = await FetchAsync();
        Assert.StartsWith(
            $"Return-Path: <list@b.test>\r\n{FieldsOf(_user)}Received: ", stored, StringComparison.Ordinal);
        Assert.EndsWith(
            "\r\nSubject: new\r\nX-Spam: yes\r\nTo: alice\r\nX-Spam: really\r\n\r\nNew\r\ntext\r\n", stored,
            StringComparison.Ordinal);
        Assert.Equal(
            stored.Replace(FieldsOf(_user), FieldsOf("archive@inspected.test"), StringComparison.Ordinal),
            await FetchAsync("archive@inspected.test"));
        Assert.Contains("\nmailcluster_milter_addresses_refused_total 3",
            await http.GetStringAsync("/metrics", TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    private static string FieldsOf(string user) => $"Delivered-To: {user}\r\nX-Original-To: {user}\r\n";

    /// <summary>Both bodies are larger than the in-memory buffer.</summary>
    [Fact]
    public async Task A_long_body_is_replaced_by_another_under_the_same_id()
    {
        var letter = $"Subject: big\r\n\r\n{new string('a', 300_000)}\r\n";
        var body = string.Concat(Enumerable.Range(0, 30_000).Select(line => $"line {line}\r\n"));
        var (ids, shown) = (new List<string>(), "");
        var writing = new Inspector(async message =>
        {
            ids.Add(message.QueueId);
            foreach (var piece in Encoding.ASCII.GetBytes(body).Chunk(65_535))
            {
                Assert.True(await message.NewBody.AddAsync("Subject: big\r\n\r\n".Length, piece, default));
            }

            return InspectionVerdict.Pass.Unchanged;
        });
        var reading = new Inspector(async message =>
        {
            ids.Add(message.QueueId);
            shown = await TextAsync(message);
            return InspectionVerdict.Pass.Unchanged;
        });

        var reply = await SendAsync(letter, writing, reading);

        Assert.Equal("Subject: big\r\n\r\n" + body, shown);
        Assert.EndsWith("\r\n" + shown, await FetchAsync(), StringComparison.Ordinal);
        Assert.All(ids, id => Assert.Equal($"250 2.0.0 OK queued as {id}\r\n", reply));
    }

    /// <summary>The original body is already gone, so the message cannot be accepted without the milter.</summary>
    [Fact]
    public async Task A_message_with_a_truncated_replacement_body_is_deferred()
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['E'] = ["bNew", "x"],
        }));

        var milter = Milter(filter.Address, options => options with { WhenUnavailable = MilterFallback.Accept });

        Assert.StartsWith("451 4.7.1", await SendAsync(Letter, milter), StringComparison.Ordinal);
        Assert.Equal("+OK 0 0\r\n", await StatAsync());
    }

    [Fact]
    public async Task A_recipient_that_a_milter_rejects_is_bounced()
    {
        await AddUserAsync("refused@inspected.test");
        var refusing = new Inspector(_ => Task.FromResult<InspectionVerdict>(new InspectionVerdict.Pass
        {
            RefusedRecipients = [(1, new SmtpReply(550, "5.7.1", "Not for you"))],
        }));
        var client = await AddressedAsync(refusing);
        await client.AskAsync("RSET");
        await client.AskAsync($"MAIL FROM:<{_user}>");
        await client.AskAsync($"RCPT TO:<{_user}>");
        Assert.StartsWith("250", await client.AskAsync("RCPT TO:<refused@inspected.test>"), StringComparison.Ordinal);

        Assert.StartsWith("250 2.0.0", await DataAsync(client, Letter), StringComparison.Ordinal);

        // The DSN is delivered in the background.
        while (!(await StatAsync()).StartsWith("+OK 2 ", StringComparison.Ordinal))
        {
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        }

        var report = await FetchAsync(number: 2);
        Assert.Contains("refused@inspected.test", report, StringComparison.Ordinal);
        Assert.Contains("550 5.7.1 Not for you", report, StringComparison.Ordinal);
        Assert.Equal("+OK 0 0\r\n", await StatAsync("refused@inspected.test"));
    }

    [Fact]
    public async Task A_milter_rejection_uses_the_milters_reply_text()
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['E'] = [@"y554 5.7.1 Infected\x00"],
        }));

        Assert.Equal("554 5.7.1 Infected\r\n", await SendAsync(Letter, Milter(filter.Address)));
        Assert.Equal("+OK 0 0\r\n", await StatAsync());
    }

    [Theory]
    [InlineData(MilterFallback.Accept, "250 2.0.0")]
    [InlineData(MilterFallback.Defer, "451 4.7.1")]
    [InlineData(MilterFallback.Refuse, "550 5.7.1")]
    public async Task The_configured_action_applies_while_a_milter_is_unavailable(MilterFallback setting, string reply)
    {
        var filter = new ScriptedFilter(ScriptedFilter.Answering());
        await filter.DisposeAsync();

        var milter = Milter(filter.Address, options => options with { WhenUnavailable = setting });

        Assert.StartsWith(reply, await SendAsync(Letter, milter), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TooBigForMilter.Accept, "250 2.0.0")]
    [InlineData(TooBigForMilter.Refuse, "552 5.3.4")]
    public async Task A_message_that_is_too_big_for_a_milter_is_not_shown_to_it(TooBigForMilter setting, string reply)
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering());
        var milter = Milter(
            filter.Address, options => options with { WhenTooBig = setting, MaxMessageSize = Letter.Length });

        Assert.StartsWith("250 2.0.0", await SendAsync(Letter, milter), StringComparison.Ordinal);
        var heard = filter.Heard.Count;
        Assert.StartsWith(reply, await SendAsync("X" + Letter, milter), StringComparison.Ordinal);

        Assert.Equal(1, filter.Connections);
        Assert.InRange(filter.Heard.Count, heard, heard + 1); // The first session's last packet may arrive late.
    }

    /// <summary>Creates the milter inspector that a listener with these options would have.</summary>
    private IMessageInspector Milter(string address, Func<MilterOptions, MilterOptions>? change = null)
    {
        Assert.True(MilterAddress.TryParse(address, out var parsed));
        var milter = new MilterOptions { Address = parsed };
        var binding = node.Node.Options.Smtp.Bindings[0] with { Milters = [change?.Invoke(milter) ?? milter] };
        return Assert.Single(node.Node.Services.GetRequiredService<BindingInspectors>().Of(binding));
    }

    private static async Task<string> TextAsync(ArrivedMessage message)
    {
        var text = new StringBuilder();
        var piece = new byte[50_000];
        while (await message.Octets.ReadAsync(text.Length, piece, CancellationToken.None) is > 0 and var count)
        {
            text.Append(Encoding.Latin1.GetString(piece, 0, count));
        }

        Assert.Equal(message.Octets.Length, text.Length);
        return text.ToString();
    }

    private async Task<string> SendAsync(string letter, params IMessageInspector[] inspectors) =>
        await DataAsync(await AddressedAsync(inspectors), letter);

    private static async Task<string> DataAsync(PipeClient client, string letter)
    {
        Assert.StartsWith("354", await client.AskAsync("DATA"), StringComparison.Ordinal);
        var isEnded = letter.EndsWith("\r\n", StringComparison.Ordinal);
        await client.SendAsync(letter + (isEnded ? ".\r\n" : "\r\n.\r\n"));
        return await client.ReadAsync();
    }

    private async Task<PipeClient> AddressedAsync(params IMessageInspector[] inspectors)
    {
        await AddUserAsync(_user);
        var options = node.Node.Options.Smtp.Bindings[0] with
        {
            MessageRateLimit = null, TarpitInterval = TimeSpan.Zero,
        };
        var sasl = node.Node.Services.GetRequiredService<SaslOffer>();
        var client = new PipeClient(node, EdgeEndpoints.Smtp(options, "mx.example.test", sasl, canTls: false) with
        {
            Inspectors = [.. inspectors],
        });
        await client.ReadAsync();
        await client.AskAsync("HELO client");
        await client.AskAsync("MAIL FROM:<a@b.test>");
        Assert.StartsWith("250", await client.AskAsync($"RCPT TO:<{_user}>"), StringComparison.Ordinal);
        return client;
    }

    private async Task AddUserAsync(string address)
    {
        var store = node.Node.Store.Directory;
        await store.AddDomainAsync("inspected", "inspected.test", TestContext.Current.CancellationToken);
        ImmutableArray<(string, ScramKeys?)> users =
            [(address.Split('@')[0], ScramSha256.Derive("secret", RandomNumberGenerator.GetBytes(16), 4096))];
        await store.AddAccountsAsync("inspected.test", users, TestContext.Current.CancellationToken);
    }

    private async Task<string> StatAsync(string? user = null)
    {
        var client = await LoggedInAsync(user);
        var reply = await client.AskAsync("STAT");
        await client.AskAsync("QUIT");
        return reply;
    }

    private async Task<string> FetchAsync(string? user = null, int number = 1)
    {
        var client = await LoggedInAsync(user);
        var listed = (await client.AskAsync($"LIST {number}")).Split(' ')[2].TrimEnd();
        var reply = await client.AskAsync($"RETR {number}", "\r\n.\r\n");
        var message = reply[(reply.IndexOf('\n') + 1)..^3];
        Assert.Equal(listed, message.Length.ToString(System.Globalization.CultureInfo.InvariantCulture));
        return message;
    }

    private async Task<MailboxId> MailboxAsync() =>
        (await node.Node.Store.Directory.FindAccountAsync(
            _user.Split('@')[0], "inspected.test", TestContext.Current.CancellationToken))!.Id.Mailbox;

    /// <summary>Counts the messages in INBOX and in the Junk folder.</summary>
    private async Task<(int Inbox, int Junk)> CountAsync()
    {
        var folders = await node.Node.Store.Folders.ListAsync(
            await MailboxAsync(), withCounts: true, TestContext.Current.CancellationToken);
        return (folders!.Find("INBOX")!.Counts!.Messages, folders.Find("Junk")?.Counts!.Messages ?? 0);
    }

    private async Task<PipeClient> LoggedInAsync(string? user = null)
    {
        var client = PipeClient.Pop3(node);
        await client.ReadAsync();
        await client.AskAsync($"USER {user ?? _user}");
        Assert.StartsWith("+OK", await client.AskAsync("PASS secret"), StringComparison.Ordinal);
        return client;
    }

    private sealed class Inspector(Func<ArrivedMessage, Task<InspectionVerdict>> inspect) : IMessageInspector
    {
        public async ValueTask<InspectionVerdict> InspectAsync(
            ArrivedMessage message, CancellationToken cancellationToken) => await inspect(message);
    }
}
