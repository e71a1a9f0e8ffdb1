using System.Globalization;
using System.Net;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>A logged-in IMAP session that is driven line by line.</summary>
internal sealed class ImapDialogue : IDisposable
{
    private readonly Dialogue _wire;
    private int _commands;

    public ImapDialogue(IPEndPoint imaps, int user)
    {
        _wire = Dialogue.Connect(imaps, tls: true);
        _wire.Expect("* OK");
        Ask($"LOGIN {Node.User(user)} {Node.Password(user)}");
    }

    public bool HasInput => _wire.HasInput;

    /// <summary>Sends a command and returns the responses that precede its OK.</summary>
    public List<string> Ask(string command)
    {
        string tag = Send(command);
        return ReadTo(tag);
    }

    /// <summary>Sends a command and returns its tag.</summary>
    public string Send(string command)
    {
        string tag = string.Create(CultureInfo.InvariantCulture, $"t{++_commands}");
        _wire.SendLine($"{tag} {command}");
        return tag;
    }

    public List<string> ReadTo(string tag)
    {
        List<string> lines = [];
        string line = _wire.ReadLine();
        while (!line.StartsWith(tag + " ", StringComparison.Ordinal))
        {
            lines.Add(line);
            line = _wire.ReadLine();
        }

        Assert.StartsWith($"{tag} OK", line, StringComparison.Ordinal);
        return lines;
    }

    /// <summary>Starts IDLE. The caller then reads the updates line by line.</summary>
    /// <returns>The tag, for <see cref="EndIdle"/>.</returns>
    public string Idle()
    {
        string tag = Send("IDLE");
        Assert.StartsWith("+", _wire.ReadLine(), StringComparison.Ordinal);
        return tag;
    }

    public string ReadLine() => _wire.ReadLine();

    /// <summary>Ends IDLE and returns the responses that had not been read yet.</summary>
    public List<string> EndIdle(string tag)
    {
        _wire.SendLine("DONE");
        return ReadTo(tag);
    }

    public void Append(string folder, ReadOnlySpan<byte> message) => ReadTo(SendAppend(folder, message));

    /// <summary>Sends an APPEND command and returns its tag.</summary>
    public string SendAppend(string folder, ReadOnlySpan<byte> message)
    {
        string tag = Send($"APPEND {folder} {{{message.Length}+}}");
        _wire.Send(message);
        _wire.SendLine("");
        return tag;
    }

    public void Dispose() => _wire.Dispose();
}
