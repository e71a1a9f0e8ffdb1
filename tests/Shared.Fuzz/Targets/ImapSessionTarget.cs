using System.Buffers;
using System.Text;
using MailCluster.Shared.Imap;
using MailCluster.Testing;

namespace MailCluster.Shared.Fuzz.Targets;

/// <summary>
/// Fuzzes a whole IMAP session (RFC 9051 §3). The first byte selects the starting state, and the rest is fed both at
/// once and byte by byte. Both runs must give the same conversation, complete responses and a valid order of effects.
/// </summary>
public sealed class ImapSessionTarget : IFuzzTarget
{
    private const string Login = "L1 LOGIN alice secret\r\n";
    private const string Selected = Login + "L2 SELECT INBOX\r\n";

    private static readonly string[] Preludes =
    [
        "", "L1 AUTHENTICATE PLAIN\r\n", "L1 AUTHENTICATE LOGIN\r\n", Login, Selected, Selected + "L3 IDLE\r\n",
        Login + "L2 ENABLE QRESYNC IMAP4rev2\r\nL3 SELECT INBOX\r\n", Selected + "L3 APPEND INBOX {20+}\r\n",
        Selected + "L3 FETCH 1 {3}\r\n",
    ];

    private static readonly Dictionary<string, string>[] Settings =
    [
        new() { ["messages"] = "5" },
        new() { ["messages"] = "2", ["tls"] = "active", ["type"] = "SecureLogin", ["gone"] = "" },
        new() { ["tls"] = "offer", ["max-errors"] = "3", ["max-logons"] = "1", ["max-command"] = "60" },
        new() { ["messages"] = "3", ["max-literal"] = "8", ["max-message"] = "10", ["away"] = "" },
    ];

    public static string Name => "imap-session";

    public static void Fuzz(ReadOnlySpan<byte> input)
    {
        var selector = input.IsEmpty ? 0 : input[0];
        var prelude = Encoding.ASCII.GetBytes(Preludes[selector % Preludes.Length]);
        var settings = Settings[selector / Preludes.Length % Settings.Length];
        byte[] octets = [.. prelude, .. input.IsEmpty ? [] : input[1..]];
        var whole = Play(new ReadOnlySequence<byte>(octets), settings);
        if (whole.Contains("E: StartTls", StringComparison.Ordinal))
        {
            // Input pipelined after STARTTLS is dropped, so the result depends on how the input is split.
            return;
        }

        Check.That(
            whole == Play(SegmentSplitter.BytePerSegment(octets), settings), "every split gives the same session");
    }

    private static string Play(in ReadOnlySequence<byte> octets, Dictionary<string, string> settings)
    {
        var hasEnded = false;
        var peer = new ImapTranscriptPeer
        {
            Inspect = effects =>
            {
                Check.That(!hasEnded || effects.Count == 0, "nothing follows the end");
                hasEnded |= effects is [.., ImapEffect.End];
                Inspect(effects);
            },
        };
        peer.Start(settings);
        peer.Feed(octets);
        Check.That(hasEnded == (peer.Session.Expects == ImapExpects.Nothing), "the end is said");
        return string.Join('\n', peer.TakeOutput());
    }

    private static void Inspect(IReadOnlyList<ImapEffect> effects)
    {
        for (var i = 0; i < effects.Count; i++)
        {
            switch (effects[i])
            {
                case ImapEffect.Respond respond:
                    Check.That(respond.Octets.Span.EndsWith("\r\n"u8), "a response is complete");
                    Check.That(!respond.Octets.Span.Contains((byte)0), "a response has no NUL");
                    break;
                case ImapEffect.Watch or ImapEffect.LeaveFolder:
                    break;
                default:
                    Check.That(i == effects.Count - 1, "a question or the end is the last effect of its step");
                    break;
            }
        }
    }
}
