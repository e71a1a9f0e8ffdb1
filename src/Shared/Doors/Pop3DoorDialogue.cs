using System.Collections.Immutable;

namespace MailCluster.Shared.Doors;

/// <summary>Logs in to an old POP3 server (RFC 1939 §7, RFC 2595 §4).</summary>
internal sealed class Pop3DoorDialogue(Door door, DoorServer server, DoorLogin? login, string mark)
    : DoorDialogue(door, server, login, mark)
{
    private ImmutableArray<string> _capabilities = [];

    private bool IsOk => Begins(Reply[0], "+OK");

    public override IEnumerable<DoorStep> Run()
    {
        yield return new DoorStep.Ask("", static _ => true);
        if (!CheckGreeting(IsOk))
        {
            yield break;
        }

        // Dovecot announces XCLIENT only here, and only to the networks that it trusts.
        var takesAddress = Begins(Reply[0], "+OK [XCLIENT]");
        if (NeedsStartTls)
        {
            yield return Command("STLS");
            if (!Require(IsOk, "reply to STLS"))
            {
                yield break;
            }

            yield return new DoorStep.StartTls();
        }

        yield return new DoorStep.Ask("CAPA\r\n", static reply => !Begins(reply[0], "+OK") || reply[^1] == ".");
        _capabilities = IsOk ? [.. Reply[1..^1]] : [];
        if (Login is null)
        {
            ConcludeProbe(_capabilities, takesAddress);
            yield break;
        }

        if (SendsClientAddress && takesAddress)
        {
            yield return Command($"XCLIENT {XclientArguments}");
        }

        if (Login.IsUtf8 && Has("UTF8"))
        {
            yield return Command("UTF8");
        }

        yield return Command($"USER {Login.User}");
        if (IsOk)
        {
            yield return Command($"PASS {Login.Password}");
        }

        Conclude(Judge());
    }

    private static DoorStep.Ask Command(string command) => new($"{command}\r\n", static _ => true);

    /// <summary>A server with AUTH-RESP-CODE marks every fault of the credentials (RFC 3206 §6).</summary>
    private DoorVerdict Judge() => Reply[0] switch
    {
        _ when IsOk => DoorVerdict.Accepted,
        var line when Begins(line, "-ERR [AUTH]") => DoorVerdict.Refused,
        var line when Begins(line, "-ERR [") || Has("AUTH-RESP-CODE") => DoorVerdict.Deferred,
        var line when Begins(line, "-ERR") => DoorVerdict.Refused,
        _ => DoorVerdict.Failed,
    };

    private bool Has(string capability) =>
        _capabilities.Any(line => line.Split(' ')[0].Equals(capability, StringComparison.OrdinalIgnoreCase));
}
