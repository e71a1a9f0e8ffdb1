using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using MailCluster.Frontend.Tests.Conformance;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>
/// A fake IMAP server for one connection, whose mailbox changes during the import. Each folder lists two messages, and
/// UID 1 of INBOX is large.
/// </summary>
/// <param name="instead">
/// Returns the tagged response for a command that should fail, without the tag, or null to let it succeed.
/// </param>
internal sealed class ChangingImapServer(Func<string, string, string?> instead) : IDisposable
{
    private const string Text = "Subject: x\r\n\r\ntext\r\n";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private string _folder = "";

    public string Endpoint => _listener.LocalEndpoint.ToString()!;

    /// <summary>Whether fetching the large message returns no data after its first chunk.</summary>
    public bool LosesOctets { get; init; }

    /// <summary>Rewrites the untagged responses to a command, given the selected folder and the command.</summary>
    public Func<string, string, string, string> Rewrite { get; set; } = static (_, _, text) => text;

    private bool HasSentPiece { get; set; }

    public void Dispose() => _listener.Dispose();

    public async Task ServeAsync(CancellationToken cancellationToken)
    {
        _listener.Start();
        using var client = await _listener.AcceptTcpClientAsync(cancellationToken);
        using var certificate = Conversation.MakeCertificate();
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsServerAsync(new() { ServerCertificate = certificate }, cancellationToken);
        using var reader = new StreamReader(tls);
        await tls.WriteAsync("* OK [CAPABILITY IMAP4rev1] Hello\r\n"u8.ToArray(), cancellationToken);
        while (await reader.ReadLineAsync(cancellationToken) is { } line
            && line.Split(' ', 2) is [var tag, var command])
        {
            var response = instead(_folder, command) is { } failure ? $"{tag} {failure}\r\n"
                : $"{Rewrite(_folder, command, Answer(command.Split(' ')))}{tag} OK [READ-ONLY] Done\r\n";
            await tls.WriteAsync(Encoding.ASCII.GetBytes(response), cancellationToken);
        }
    }

    private string Answer(string[] words)
    {
        switch (words)
        {
            case ["CAPABILITY"]:
                return "* CAPABILITY IMAP4rev1\r\n";
            case ["LIST", _, "\"\""]:
                return "* LIST (\\Noselect) \"/\" \"\"\r\n";
            case ["LIST", _, var pattern]:
                return string.Concat(((string[])["INBOX", "Middle", "Other"])
                    .Where(name => pattern.Trim('"') is "*" || pattern.Trim('"') == name)
                    .Select(static name => $"* LIST () \"/\" {name}\r\n"));
            case ["STATUS", var name, ..]:
                return $"* STATUS {name} (MESSAGES 2)\r\n";
            case ["EXAMINE", var name]:
                _folder = name;
                return "* 2 EXISTS\r\n* OK [UIDVALIDITY 1] Valid\r\n";
            case ["FETCH", ..]:
                return $"* 1 FETCH (UID 1 FLAGS () RFC822.SIZE {(_folder == "INBOX" ? 5_000_000 : Text.Length)})\r\n"
                    + $"* 2 FETCH (UID 2 FLAGS () RFC822.SIZE {Text.Length})\r\n";
            case ["UID", "FETCH", "1", var item] when item.Split('<', '>') is [_, var range, _]:
                var numbers = Array.ConvertAll(range.Split('.'), each => int.Parse(each, CultureInfo.InvariantCulture));
                var piece = LosesOctets && HasSentPiece ? "" : string.Concat(Text.Skip(numbers[0]).Take(numbers[1]));
                HasSentPiece = true;
                return $"* 1 FETCH (UID 1 BODY[]<{numbers[0]}> {{{piece.Length}}}\r\n{piece})\r\n";
            case ["UID", "FETCH", var set, ..]:
                return string.Concat(set.Split(':', ',').Select(
                    static uid => $"* {uid} FETCH (UID {uid} BODY[] {{{Text.Length}}}\r\n{Text})\r\n"));
            default:
                return "";
        }
    }
}
