using System.Text;
using MailCluster.Shared.Sieve;
using Xunit;

namespace MailCluster.Shared.Tests.Sieve;

/// <summary>Runs scripts on one message, supplies the data that they ask for, and describes the result.</summary>
internal sealed class SieveRig
{
    public const string From = "list+bounces@else.test";
    public const string To = "ann+shop@example.test";

    public const string Message =
        "Received: from b.test by example.test; Sat, 3 Jan 2026 00:30:00 +0100 (CET)\r\n"
        + "Received: from a.test\r\n by b.test; Fri, 2 Jan 2026 18:29:07 -0500\r\n"
        + "From: \"Smith, Bob\" <Bob@Else.test>\r\n"
        + "To: ann+shop@example.test, team: cy@example.test, di@other.test;\r\n"
        + "Subject: [offers] Grüße from the shop\r\n"
        + "Date: Fri, 2 Jan 2026 18:29:00 -0500\r\n"
        + "Message-ID: <1@else.test>\r\n"
        + "X-Score: 007\r\n"
        + "X-Empty:\r\n"
        + "\r\n"
        + "Buy two, get one free.\r\n";

    public const string Require =
        """
        require ["body", "comparator-i;ascii-numeric", "copy", "date", "duplicate", "editheader", "encoded-character",
          "enotify", "envelope", "environment", "ereject", "fileinto", "ihave", "imap4flags", "include", "index",
          "mailbox", "regex", "reject", "relational", "spamtestplus", "special-use", "subaddress", "vacation-seconds",
          "variables"];
        """;

    public Dictionary<string, string> Included { get; } = [];

    public HashSet<string> Seen { get; } = [];

    public List<SieveNeed> Needs { get; } = [];

    public string Text { get; init; } = Message;

    public string Sender { get; init; } = From;

    public int? SpamPercent { get; init; }

    public static SieveScript Compile(string source, string name = "main")
    {
        var script = SieveScript.Compile(name, SieveLevel.User, Encoding.UTF8.GetBytes(source), out var error);
        Assert.True(script is not null, $"{error}\n{source}");
        return script;
    }

    public static string Describe(SieveResult result) => string.Join("; ", result.Actions.Select(action => action switch
    {
        SieveAction.Store store => string.Join(' ', [store.IsKeep ? "keep" : store.Folder, .. store.Flags]),
        SieveAction.Redirect redirect => $"redirect {redirect.Address}",
        SieveAction.Reject reject => $"reject {reject.Reason}",
        _ => action.GetType().Name.ToLowerInvariant(),
    }));

    /// <summary>Each script gets the "require" of all extensions.</summary>
    public SieveResult Run(params string[] scripts) => Run([.. scripts.Select(script => Compile(Require + script))]);

    public SieveResult Run(SieveScript[] scripts)
    {
        var bytes = Encoding.UTF8.GetBytes(Text);
        var now = new DateTimeOffset(2026, 1, 3, 12, 0, 0, TimeSpan.Zero);
        var input = new SieveInput(SieveHeader.Parse(bytes, RawText.ToText), bytes.Length, Sender, To, now)
        {
            SpamPercent = SpamPercent,
        };
        while (true)
        {
            var result = SieveInterpreter.Run(scripts, input);
            if (result.Need is null)
            {
                Seen.UnionWith(result.Marks.Select(mark => mark.Key));
                return result;
            }

            Assert.True(Needs.Count < 1000);
            Needs.Add(result.Need);
            Supply(input, result.Need);
        }
    }

    private void Supply(SieveInput input, SieveNeed need)
    {
        switch (need)
        {
            case SieveNeed.Body:
                var body = Text.Split("\r\n\r\n", 2) is [_, var text] ? RawText.From(text) : null;
                input.Body = new(body, body is null ? [] : [new("text/plain", body, body)]);
                break;
            case SieveNeed.Folders:
                input.Folders = [new("INBOX", []), new("Spam", ["\\Junk"])];
                break;
            case SieveNeed.Duplicate duplicate:
                input.Duplicates.Add(duplicate.Key, Seen.Contains(duplicate.Key));
                break;
            case SieveNeed.Script script:
                var source = Included.GetValueOrDefault(script.Name);
                input.Scripts.Add(script, source is null ? null : Compile(Require + source, script.Name));
                break;
        }
    }
}
