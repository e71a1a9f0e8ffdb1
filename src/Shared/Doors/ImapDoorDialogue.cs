using System.Collections.Immutable;
using System.Text;

namespace MailCluster.Shared.Doors;

/// <summary>Logs in to an old IMAP server (RFC 3501 §6.2).</summary>
internal sealed class ImapDoorDialogue(Door door, DoorServer server, DoorLogin? login, string mark)
    : DoorDialogue(door, server, login, mark)
{
    private const string Tag = "mc";
    private const string Alert = "* OK [ALERT] ";

    /// <summary>The codes that blame the credentials (RFC 5530 §3). So does a NO without a code.</summary>
    private static readonly string[] RefusalCodes = ["[AUTHENTICATIONFAILED]", "[AUTHORIZATIONFAILED]", "[EXPIRED]"];

    private ImmutableArray<string> _capabilities = [];

    private bool IsOk => Begins(Reply[^1], $"{Tag} OK");

    public override IEnumerable<DoorStep> Run()
    {
        yield return new DoorStep.Ask("", static _ => true);
        if (!CheckGreeting(Begins(Reply[0], "* OK")))
        {
            yield break;
        }

        ReadCapabilities();
        if (NeedsStartTls)
        {
            yield return Command("STARTTLS");
            if (!Require(IsOk, "reply to STARTTLS"))
            {
                yield break;
            }

            yield return new DoorStep.StartTls();
            _capabilities = [];
        }

        if (_capabilities.IsEmpty)
        {
            yield return Command("CAPABILITY");
            ReadCapabilities();
        }

        if (Login is null)
        {
            ConcludeProbe(_capabilities, takesAddress: Has("ID"));
            yield break;
        }

        foreach (var step in LogIn(Login))
        {
            yield return step;
        }
    }

    private static DoorStep.Ask Command(string command, string before = "") =>
        new($"{before}{Tag} {command}\r\n", IsComplete);

    private static bool IsComplete(List<string> reply) =>
        Begins(reply[^1], $"{Tag} ") || Begins(reply[^1], "+") || Begins(reply[^1], "* BYE");

    private static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    /// <summary>The list goes into a response code. Another login in the session would go round our rules.</summary>
    private static bool MayShow(string capability) =>
        capability.All(static c => c is > ' ' and <= '~' and not ']')
        && !Begins(capability, "AUTH=") && capability.ToUpperInvariant() is not ("STARTTLS" or "UNAUTHENTICATE");

    private IEnumerable<DoorStep> LogIn(DoorLogin login)
    {
        var id = SendsClientAddress && Has("ID") ? IdCommand(login) : "";
        if (!Has("AUTH=PLAIN") && Ascii.IsValid(login.Password))
        {
            yield return Command($"LOGIN {Quote(login.User)} {Quote(login.Password)}", id);
        }
        else if (!Has("AUTH=PLAIN"))
        {
            // Only a literal may have 8-bit data (RFC 3501 §4.3).
            var size = Encoding.UTF8.GetByteCount(login.Password);
            yield return Command(FormattableString.Invariant($"LOGIN {Quote(login.User)} {{{size}}}"), id);
            if (Begins(Reply[^1], "+"))
            {
                yield return new DoorStep.Ask($"{login.Password}\r\n", IsComplete);
            }
        }
        else if (Has("SASL-IR"))
        {
            yield return Command($"AUTHENTICATE PLAIN {PlainResponse}", id);
        }
        else
        {
            yield return Command("AUTHENTICATE PLAIN", id);
            if (Begins(Reply[^1], "+"))
            {
                yield return new DoorStep.Ask($"{PlainResponse}\r\n", IsComplete);
            }
        }

        if (!IsOk)
        {
            Conclude(IsRefusal(Reply[^1]) ? DoorVerdict.Refused : DoorVerdict.Deferred);
            yield break;
        }

        ImmutableArray<string> alerts =
            [.. Reply.Where(static line => Begins(line, Alert)).Select(static line => Printable(line[Alert.Length..]))];

        // The list may have changed with the login (RFC 3501 §6.2.2).
        ReadCapabilities();
        if (_capabilities.IsEmpty)
        {
            yield return Command("CAPABILITY");
            ReadCapabilities();
        }

        ImmutableArray<string> shown = [.. _capabilities.Where(MayShow)];
        if (Require(!shown.IsEmpty, "reply to CAPABILITY"))
        {
            Conclusion = new(DoorVerdict.Accepted, "") { Capabilities = shown, Alerts = alerts };
        }
    }

    /// <summary>The fields are those of Dovecot's manual, "Forwarding parameters". The reply does not matter.</summary>
    private static string IdCommand(DoorLogin login)
    {
        var port = login.Client.Port == 0
            ? "" : FormattableString.Invariant($" \"x-originating-port\" \"{login.Client.Port}\"");
        return $"id ID (\"x-originating-ip\" \"{login.Client.Address}\"{port})\r\n";
    }

    private static bool IsRefusal(string line) =>
        line.Split(' ', 3) is [Tag, var status, .. var rest] && status.Equals("NO", StringComparison.OrdinalIgnoreCase)
        && (rest is not [['[', ..] text] || Array.Exists(RefusalCodes, code => Begins(text, code)));

    private bool Has(string capability) => _capabilities.Contains(capability, StringComparer.OrdinalIgnoreCase);

    /// <summary>Takes the last list of the reply, from a response code or an untagged response.</summary>
    private void ReadCapabilities()
    {
        _capabilities = [];
        foreach (var words in Reply.Select(static line => line.Split(']')[0].Split(' ')))
        {
            var list = words switch
            {
                ["*", var name, .. var rest] when Begins(name, "CAPABILITY") => rest,
                [_, _, var code, .. var rest] when Begins(code, "[CAPABILITY") => rest,
                _ => null,
            };
            if (list is not null)
            {
                _capabilities = [.. list.Where(static name => name.Length > 0)];
            }
        }
    }
}
