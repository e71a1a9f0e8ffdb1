using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// A session that idles on INBOX and tracks its messages from the untagged responses alone (RFC 9051 §7).
/// </summary>
internal sealed partial class ImapObserver : IDisposable
{
    private readonly ImapDialogue _session;
    private readonly string _idle;

    // The flags of each message, or null until the server has sent them.
    private readonly List<string?> _messages = [];

    public ImapObserver(IPEndPoint imaps, int user)
    {
        _session = new ImapDialogue(imaps, user);
        _session.Ask("SELECT INBOX (CONDSTORE)").ForEach(line => Take(line));
        _session.Ask("UID FETCH 1:* FLAGS").ForEach(line => Take(line));
        _idle = _session.Idle();
    }

    /// <summary>Returns the next update, such as "2 EXISTS", "1 EXPUNGE" or "1 (\Seen)".</summary>
    public string Next()
    {
        while (true)
        {
            if (Take(_session.ReadLine()) is { } told)
            {
                return told;
            }
        }
    }

    /// <summary>Reads updates until one ends with this text.</summary>
    public void Await(string end)
    {
        while (!Next().EndsWith(end, StringComparison.Ordinal))
        {
            // Skip the earlier updates.
        }
    }

    /// <summary>Ends IDLE and checks that the tracked flags equal those that another session found.</summary>
    public void AssertIs(IReadOnlyList<string> flags)
    {
        _session.EndIdle(_idle).ForEach(line => Take(line));
        Assert.Equal(flags.Count, _messages.Count);
        for (int i = 0; i < flags.Count; i++)
        {
            Assert.Equal(flags[i], _messages[i] ?? flags[i]);
        }

        Assert.DoesNotContain(_session.Ask("NOOP"), line => Take(line) is not null);
    }

    /// <summary>Reads the flags of all messages in INBOX, in order, in a new session.</summary>
    public static IReadOnlyList<string> Read(IPEndPoint imaps, int user)
    {
        using ImapDialogue session = new(imaps, user);
        session.Ask("EXAMINE INBOX");
        return [.. session.Ask("UID FETCH 1:* FLAGS").Select(line => FlagsOf(line))];
    }

    public void Dispose() => _session.Dispose();

    private static string FlagsOf(string line) => string.Join(
        ' ',
        Flags().Match(line).Groups[1].Value.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Where(flag => flag != "\\Recent").Order(StringComparer.Ordinal));

    private string? Take(string line)
    {
        if (Numbered().Match(line) is not { Success: true } told)
        {
            return null;
        }

        int number = int.Parse(told.Groups[1].ValueSpan, CultureInfo.InvariantCulture);
        switch (told.Groups[2].Value)
        {
            case "EXISTS":
                Assert.True(number >= _messages.Count, $"{line} after {_messages.Count}: messages go by EXPUNGE only");
                _messages.AddRange(new string?[number - _messages.Count]);
                return $"{number} EXISTS";
            case "EXPUNGE":
                Assert.InRange(number, 1, _messages.Count);
                _messages.RemoveAt(number - 1);
                return $"{number} EXPUNGE";
            default:
                Assert.InRange(number, 1, _messages.Count);
                _messages[number - 1] = FlagsOf(line);
                return $"{number} ({_messages[number - 1]})";
        }
    }

    [GeneratedRegex(@"^\* (\d+) (EXISTS|EXPUNGE|FETCH)")]
    private static partial Regex Numbered();

    [GeneratedRegex(@"FLAGS \(([^)]*)\)")]
    private static partial Regex Flags();
}
