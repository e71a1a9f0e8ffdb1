using System.Net;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>An IMAP session whose commands may fail. A reply is one text, and its tag is "t".</summary>
internal sealed class ImapUser : IDisposable
{
    private readonly Dialogue _wire;

    public ImapUser(IPEndPoint imaps, int user)
        : this(imaps, Node.User(user), Node.Password(user))
    {
    }

    public ImapUser(IPEndPoint imaps, string name, string password)
    {
        Address = name;
        _wire = Dialogue.Connect(imaps, tls: true);
        _wire.Expect("* OK");
        Ok($"LOGIN \"{name}\" \"{password}\"");
    }

    public string Address { get; }

    /// <summary>The quoted name under which others see this user's folder.</summary>
    public string Shared(string folder) => $"\"Other Users/{Address}/{folder}\"";

    /// <summary>Returns all responses up to the tagged one or to BYE.</summary>
    public string Ask(string command)
    {
        _wire.SendLine($"t {command}");
        return ReadReply();
    }

    public string Ok(string command) => Expect(command, "OK");

    /// <param name="status">The beginning of the tagged response, such as "NO [NOPERM]".</param>
    public string Expect(string command, string status)
    {
        string reply = Ask(command);
        Assert.True(reply.Split('\n')[^1].StartsWith($"t {status}", StringComparison.Ordinal), $"{command}\n{reply}");
        return reply;
    }

    public static string Append(string folder, string subject, string flags = "", int padding = 0)
    {
        string message = $"Subject: {subject}\r\n\r\nhello{new string('x', padding)}\r\n";
        return $"APPEND {folder} ({flags}) {{{message.Length}+}}\r\n{message}";
    }

    /// <summary>The names of the folders that can be selected, in the order of the reply.</summary>
    public string[] Names(string command) =>
    [
        .. Ok(command).Split('\n').SkipLast(1)
            .Where(line => !line.Contains(@"\Noselect", StringComparison.Ordinal))
            .Select(line => line[(line.IndexOf("\"/\" ", StringComparison.Ordinal) + 4)..].Trim('"')),
    ];

    public void Idle()
    {
        _wire.SendLine("t IDLE");
        _wire.Expect("+");
    }

    public string ReadLine() => _wire.ReadLine();

    public string ReadReply()
    {
        List<string> lines = [_wire.ReadLine()];
        while (!lines[^1].StartsWith("t ", StringComparison.Ordinal)
            && !lines[^1].StartsWith("* BYE", StringComparison.Ordinal))
        {
            lines.Add(_wire.ReadLine());
        }

        return string.Join('\n', lines);
    }

    public void Dispose() => _wire.Dispose();
}
