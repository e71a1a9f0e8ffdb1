using System.Collections.Immutable;
using System.Net;
using System.Text;

namespace MailCluster.Shared.Doors;

/// <summary>The credentials of a client, as it has sent them. Neither has a control character.</summary>
/// <param name="Client">The port is 0 if it is not known.</param>
/// <param name="Local">The address to which the client has connected.</param>
internal sealed record DoorLogin(string User, string Password, IPEndPoint Client, IPEndPoint Local)
{
    /// <summary>The client has sent POP3's UTF8 command, which is valid only before a login (RFC 6856 §2.1).</summary>
    public bool IsUtf8 { get; init; }

    public override string ToString() => User;
}

internal enum DoorVerdict
{
    /// <summary>The server cannot be reached, or does not speak the protocol.</summary>
    Failed,

    /// <summary>The server has accepted the login. Without one, it is ready for logins.</summary>
    Accepted,

    /// <summary>The name or the password is wrong.</summary>
    Refused,

    /// <summary>The server works, but has not judged the password, or admits no further session.</summary>
    Deferred,

    /// <summary>The server is this cluster.</summary>
    Loop,
}

/// <param name="Detail">The server's reply, or why there was none. Only the host may see it.</param>
internal sealed record DoorResult(DoorVerdict Verdict, string Detail)
{
    /// <summary>After an IMAP login, they are those of the session. Otherwise they are those before a login.</summary>
    public ImmutableArray<string> Capabilities { get; init; } = [];

    /// <summary>The texts that an IMAP server wants the user to see.</summary>
    public ImmutableArray<string> Alerts { get; init; } = [];

    /// <summary>The server offers the command by which it learns a client's address.</summary>
    public bool TakesClientAddress { get; init; }
}

internal closed record DoorStep
{
    private DoorStep()
    {
    }

    /// <summary>Sends commands, and reads lines into <see cref="DoorDialogue.Reply"/> up to the last one.</summary>
    /// <param name="Commands">The lines with their CRLF. Empty if the server speaks first.</param>
    public sealed record Ask(string Commands, Func<List<string>, bool> IsComplete) : DoorStep
    {
        public override string ToString() => nameof(Ask);
    }

    public sealed record StartTls : DoorStep;
}

/// <summary>
/// The client's side of a connection to an old server, from the greeting to the reply to the login. It does no I/O: the
/// caller performs each step of <see cref="Run"/> before it takes the next one.
/// </summary>
/// <param name="login">Null only asks for the capabilities.</param>
/// <param name="mark">See <see cref="DoorOffer"/>.</param>
internal abstract class DoorDialogue(Door door, DoorServer server, DoorLogin? login, string mark)
{
    private const int DetailLengthMax = 200;

    /// <summary>The lines of the last reply, without their CRLF.</summary>
    public List<string> Reply { get; } = [];

    public DoorResult Conclusion { get; protected set; } = new(DoorVerdict.Failed, "The login has not ended.");

    protected DoorLogin? Login => login;

    protected bool NeedsStartTls => !server.IsTlsFromStart;

    protected bool SendsClientAddress => door.ClientAddress == ClientAddressTransfer.Xclient;

    /// <summary>RFC 4616 §2, in base64.</summary>
    protected string PlainResponse =>
        Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{login!.User}\0{login.Password}"));

    /// <summary>The arguments of Dovecot's XCLIENT.</summary>
    protected string XclientArguments => login!.Client.Port == 0
        ? $"ADDR={login.Client.Address}"
        : FormattableString.Invariant($"ADDR={login.Client.Address} PORT={login.Client.Port}");

    public static DoorDialogue For(Door door, DoorServer server, DoorLogin? login, string mark) =>
        server.Protocol switch
        {
            DoorServer.Imap => new ImapDoorDialogue(door, server, login, mark),
            DoorServer.Pop3 => new Pop3DoorDialogue(door, server, login, mark),
            _ => new SieveDoorDialogue(door, server, login, mark),
        };

    public abstract IEnumerable<DoorStep> Run();

    protected static bool Begins(string line, string start) =>
        line.StartsWith(start, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the server's text in a form that is safe in a reply, a log or a terminal.</summary>
    protected static string Printable(string text) =>
        string.Concat(text.Take(DetailLengthMax).Select(static c => c is >= ' ' and <= '~' ? c : '?'));

    /// <summary>Ends the dialogue with the last line of the reply.</summary>
    protected void Conclude(DoorVerdict verdict) => Conclusion = new(verdict, Printable(Reply[^1]));

    /// <summary>Ends a dialogue that has no login.</summary>
    protected void ConcludeProbe(ImmutableArray<string> capabilities, bool takesAddress) =>
        Conclusion = new(DoorVerdict.Accepted, "") { Capabilities = capabilities, TakesClientAddress = takesAddress };

    /// <summary>Returns false, and ends the dialogue, unless the greeting comes from another server.</summary>
    protected bool CheckGreeting(bool isPositive)
    {
        if (Reply.Exists(line => line.Contains(mark, StringComparison.Ordinal)))
        {
            Conclusion = new(DoorVerdict.Loop, "The address leads to this cluster, so logins would loop.");
            return false;
        }

        return Require(isPositive, "greeting");
    }

    /// <summary>Returns false, and ends the dialogue, unless the reply is positive.</summary>
    protected bool Require(bool isPositive, string what)
    {
        if (!isPositive)
        {
            Conclusion = new(DoorVerdict.Failed, $"The server's {what} was: {Printable(Reply[^1])}");
        }

        return isPositive;
    }
}
