using System.Globalization;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Plays the steps of an <see cref="ImapScript"/> against any server, as a user with only an INBOX.</summary>
internal sealed partial class ImapPlayer(IPEndPoint imaps, string user, string password) : IDisposable
{
    private static readonly string[] FirstFolders = ["INBOX", "Archive", "Drafts", "Junk", "Sent", "Trash"];

    private readonly Dictionary<char, Dialogue> _sessions = [];
    private readonly Dictionary<char, string> _selected = [];

    /// <summary>
    /// Returns the responses up to the tagged one, a continuation or the end of the stream. Literals become quoted
    /// strings.
    /// </summary>
    public List<string> Play(ImapScript.Step step)
    {
        Dialogue wire = _sessions.GetValueOrDefault(step.Session) ?? LogIn(step.Session);
        string command = Variable().Replace(step.Command, variable => Regex.Match(
            _selected[step.Session], $@"(?<={variable.Value[1..]} )\d+", RegexOptions.IgnoreCase).Value);
        string literal = step.Literal is { } text ? $" {{{Encoding.UTF8.GetByteCount(text)}+}}\r\n{text}" : "";
        List<string> responses = Ask(wire, command.Replace("\\n", "\r\n", StringComparison.Ordinal) + literal);
        if (command.StartsWith("SELECT", StringComparison.Ordinal))
        {
            _selected[step.Session] = string.Concat(responses);
        }
        else if (command == "DONE")
        {
            // Send NOOP, because the timing of IDLE notifications varies.
            responses.AddRange(Ask(wire, "NOOP"));
        }

        return responses;
    }

    public void Dispose()
    {
        foreach (Dialogue wire in _sessions.Values)
        {
            wire.Dispose();
        }
    }

    private Dialogue LogIn(char session)
    {
        Dialogue wire = _sessions[session] = Dialogue.Connect(imaps, tls: true);
        string plain = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{user}\0{password}"));
        bool isFirst = _sessions.Count == 1;
        Assert.StartsWith(
            "t OK", Ask(wire, isFirst ? $"LOGIN {user} {password}" : $"AUTHENTICATE PLAIN {plain}")[^1],
            StringComparison.Ordinal);
        foreach (string folder in isFirst ? FirstFolders : [])
        {
            Ask(wire, $"UNSUBSCRIBE {folder}");
            Ask(wire, $"DELETE {folder}");
        }

        return wire;
    }

    private static List<string> Ask(Dialogue wire, string command)
    {
        wire.Send(Encoding.UTF8.GetBytes(command == "DONE" ? "DONE\r\n" : $"t {command}\r\n"));
        List<string> responses = [];
        while (responses is [] or [.., ['*', ..]] && wire.TryReadLine() is { } line)
        {
            while (Literal().Match(line) is { Success: true } literal)
            {
                int length = int.Parse(literal.Groups[1].Value, CultureInfo.InvariantCulture);
                line = $"{line[..literal.Index]}\"{ReadLiteral(wire, length)}\"{wire.ReadLine()}";
            }

            responses.Add(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(line)));
        }

        return responses;
    }

    private static string ReadLiteral(Dialogue wire, int length)
    {
        byte[] octets = new byte[length];
        for (int done = 0; done < length;)
        {
            int count = wire.Read(octets.AsSpan(done));
            Assert.True(count > 0, "The connection ended within a literal.");
            done += count;
        }

        return new StringBuilder(Encoding.Latin1.GetString(octets))
            .Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\r\n", "\\n").Replace("\0", "\\0").ToString();
    }

    [GeneratedRegex(@"~?\{(\d+)\}$")]
    private static partial Regex Literal();

    [GeneratedRegex(@"\$(uidvalidity|modseq)")]
    private static partial Regex Variable();
}
