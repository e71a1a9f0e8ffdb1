namespace MailCluster.Shared.Doors;

/// <summary>Logs in to an old ManageSieve server (RFC 5804 §2.1, §2.2).</summary>
internal sealed class SieveDoorDialogue(Door door, DoorServer server, DoorLogin? login, string mark)
    : DoorDialogue(door, server, login, mark)
{
    /// <summary>The line of the reply that has OK, NO or BYE.</summary>
    private string Status => Reply.Find(IsStatus) ?? "";

    private bool IsOk => Begins(Status, "OK");

    public override IEnumerable<DoorStep> Run()
    {
        yield return new DoorStep.Ask("", IsComplete);
        if (!CheckGreeting(IsOk))
        {
            yield break;
        }

        yield return Command("STARTTLS");
        if (!Require(IsOk, "reply to STARTTLS"))
        {
            yield break;
        }

        yield return new DoorStep.StartTls();

        // The server repeats its capabilities after the handshake.
        yield return new DoorStep.Ask("", IsComplete);
        if (!Require(IsOk, "greeting"))
        {
            yield break;
        }

        var capabilities = Reply.FindAll(static line => line.StartsWith('"'));
        var takesAddress = capabilities.Exists(static line => Begins(line, "\"XCLIENT\""));
        if (Login is null)
        {
            ConcludeProbe([.. capabilities], takesAddress);
            yield break;
        }

        if (SendsClientAddress && takesAddress)
        {
            yield return Command($"XCLIENT {XclientArguments}");
        }

        yield return Command($"AUTHENTICATE \"PLAIN\" \"{PlainResponse}\"");
        Conclude(Judge());
    }

    private static DoorStep.Ask Command(string command) => new($"{command}\r\n", IsComplete);

    private static bool IsStatus(string line) => line.Split(' ')[0].ToUpperInvariant() is "OK" or "NO" or "BYE";

    /// <summary>The text of a status may be a literal, which then is on the next line.</summary>
    private static bool IsComplete(List<string> reply) =>
        reply.Exists(IsStatus) && !(IsStatus(reply[^1]) && reply[^1].EndsWith('}'));

    /// <summary>Every response code, such as TRYLATER, names another cause than the credentials (§1.3).</summary>
    private DoorVerdict Judge() => Status switch
    {
        _ when IsOk => DoorVerdict.Accepted,
        var line when Begins(line, "NO") && !Begins(line, "NO (") => DoorVerdict.Refused,
        _ => DoorVerdict.Deferred,
    };
}
