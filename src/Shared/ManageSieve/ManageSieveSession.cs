using System.Net;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Wire;
using static System.FormattableString;
using static MailCluster.Shared.ManageSieve.ManageSieveReplies;

namespace MailCluster.Shared.ManageSieve;

/// <summary>
/// The state machine of a ManageSieve server session (RFC 5804). It is deterministic and does no I/O. Each input
/// appends effects to a list, which the caller executes in order before the next line.
/// </summary>
internal sealed class ManageSieveSession(ManageSieveOptions options, bool isTlsActive, ChannelBinding? binding = null)
{
    /// <summary>The limit of a line with its CRLF, and of a literal before login. A Kerberos ticket fits.</summary>
    public const int LineBytesMax = 65_536 + 64;

    /// <summary>An oversized script is read and refused up to this size. A larger one ends the session.</summary>
    private const int DiscardedBytesMax = 16 * SieveLimits.ScriptBytes;

    private const int LiteralsMax = 4;
    private const int ErrorsInARowMax = 20;

    private const string Banner = "MailCluster ManageSieve ready";
    private const string UnknownName = "unknown";

    private CommandReader _command = new();
    private ISaslExchange? _exchange;
    private SaslIdentity? _admitting;
    private SaslChannel _channel = ChannelOf(isTlsActive, binding);
    private ChannelBinding? _binding = binding;
    private int _errorsInARow;
    private bool _isDraining;
    private bool _isClosed;

    /// <summary>The logged-in user; null before login.</summary>
    public SaslIdentity? User { get; private set; }

    public bool IsAuthenticating => _exchange is not null;

    /// <summary>True between the first line of a command and its last one. A drain waits for the command.</summary>
    public bool IsInCommand => _command.Literals > 0;

    /// <summary>The name of the last command, or "unknown". It is safe as a metric label.</summary>
    public string CommandName { get; private set; } = UnknownName;

    public int ProtocolErrors { get; private set; }

    public int LogonFailures { get; private set; }

    /// <summary>Null unless the host passes some logins on to other servers.</summary>
    public DoorOffer? Doors { get; init; }

    /// <summary>True while a trusted client may use Dovecot's XCLIENT: once, and only before the first login.</summary>
    public bool MayForward { get; set; }

    /// <summary>The address from XCLIENT, or null.</summary>
    public IPAddress? ForwardedAddress { get; private set; }

    public void Start(List<ManageSieveEffect> effects) => Announce(Doors?.Sign(Banner) ?? Banner, effects);

    /// <param name="line">The line without its CRLF.</param>
    public void Line(ReadOnlySpan<byte> line, List<ManageSieveEffect> effects)
    {
        var isFirstLine = !IsInCommand && !IsAuthenticating;
        if (isFirstLine && MayForward && IsXclient(line))
        {
            Forward(line[XclientFields.Verb.Length..], effects);
            return;
        }

        var literal = _command.AddLine(line);
        if (isFirstLine)
        {
            CommandName = NameOf(_command.Words.Count > 0 ? _command.Words[0].Text : null);
        }

        if (literal is { } size)
        {
            ReadLiteral(size, effects);
            return;
        }

        var command = _command;
        _command = new();
        var errors = ProtocolErrors;
        if (command.Error is { } error)
        {
            Refuse(error, effects);
        }
        else if (_exchange is not null)
        {
            Respond([.. command.Words], effects);
        }
        else if (command.Words.Count > 0)
        {
            Run([.. command.Words], effects);
        }
        else
        {
            // Some clients send an extra CRLF after a literal. A reply would be taken for that of their next command.
            Refuse(null, effects);
        }

        _errorsInARow = errors == ProtocolErrors ? 0 : _errorsInARow;
    }

    /// <summary>Ends the session, because the skipped line may have announced a literal.</summary>
    public void LineFault(LineFault fault, List<ManageSieveEffect> effects)
    {
        ProtocolErrors++;
        CommandName = UnknownName;
        var text = fault == Wire.LineFault.TooLong ? "The line is too long" : "A line must end in CRLF";
        End(ConnectionEndReason.ProtocolErrors, Bye(text), effects);
    }

    public void Literal(byte[] bytes) => _command.AddLiteral(bytes);

    /// <summary>The capabilities are sent again without a request (RFC 5804 §2.2).</summary>
    public void TlsStarted(ChannelBinding? newBinding, List<ManageSieveEffect> effects)
    {
        (_channel, _binding) = (ChannelOf(true, newBinding), newBinding);
        Announce("TLS is active", effects);
    }

    public void Authenticated(SaslAnswer answer, List<ManageSieveEffect> effects) =>
        Take(_exchange!.Answer(answer), effects);

    /// <param name="refusal">Why the user cannot have another session now; null to complete the login.</param>
    public void Admitted(string? refusal, List<ManageSieveEffect> effects)
    {
        (User, _admitting) = (refusal is null ? _admitting : null, null);
        effects.Add(refusal is null ? Ok("Logged in") : No(refusal, TryLater));
    }

    /// <summary>Ends the session on the server's initiative.</summary>
    public void TimedOut(ConnectionEndReason why, List<ManageSieveEffect> effects)
    {
        if (!_isClosed)
        {
            End(why, ForEnd(why), effects);
        }
    }

    /// <summary>Refuses new logins, because the node is draining (invariant I7).</summary>
    public void Drain() => _isDraining = true;

    private static SaslChannel ChannelOf(bool isTls, ChannelBinding? binding) =>
        !isTls ? SaslChannel.Clear : binding is null ? SaslChannel.Tls : SaslChannel.BoundTls;

    private static string NameOf(string? word)
    {
        var verb = word?.ToUpperInvariant() ?? "";
        var isKnown = verb is "CAPABILITY" or "NOOP" or "LOGOUT" or "STARTTLS" or "AUTHENTICATE" or "UNAUTHENTICATE"
            || ScriptCommands.Usage.ContainsKey(verb);
        return isKnown ? verb : UnknownName;
    }

    /// <summary>XCLIENT has more words than any command, and never a literal.</summary>
    private static bool IsXclient(ReadOnlySpan<byte> line)
    {
        var verb = line.IndexOf((byte)' ') is >= 0 and var space ? line[..space] : line;
        return XclientFields.IsVerb(verb) && line[^1] != '}';
    }

    private void Forward(ReadOnlySpan<byte> arguments, List<ManageSieveEffect> effects)
    {
        CommandName = XclientFields.Verb;
        if (!XclientFields.TryParse(arguments, out var address))
        {
            Refuse(No("The arguments of XCLIENT are not valid"), effects);
            return;
        }

        ForwardedAddress = address;
        MayForward = false;
        effects.Add(Ok("Updated"));
    }

    private bool OffersStartTls => options.OffersStartTls && _channel == SaslChannel.Clear && User is null;

    private void ReadLiteral(uint size, List<ManageSieveEffect> effects)
    {
        if (size > (User is null ? LineBytesMax : DiscardedBytesMax) || _command.Literals > LiteralsMax)
        {
            ProtocolErrors++;
            End(ConnectionEndReason.ProtocolErrors, Bye("The command is too large", MaxSize), effects);
            return;
        }

        if (size > SieveLimits.ScriptBytes)
        {
            _command.Refuse(No(Invariant($"A script may have at most {SieveLimits.ScriptBytes} bytes."), MaxSize));
        }

        effects.Add(new ManageSieveEffect.ReadLiteral((int)size, IsKept: _command.Error is null));
    }

    private void Run(ReadOnlySpan<CommandWord> words, List<ManageSieveEffect> effects)
    {
        var verb = words[0] is { IsString: false, Text: { } text } ? text.ToUpperInvariant() : "";
        var arguments = words[1..];
        switch (verb)
        {
            case "CAPABILITY" when arguments.IsEmpty:
                Announce("Done", effects);
                break;
            case "NOOP" when arguments is [] or [{ IsString: true, Text: not null }]:
                effects.Add(Ok("Done", arguments.IsEmpty ? null : $"TAG {Quote(arguments[0].Text!)}"));
                break;
            case "LOGOUT" when arguments.IsEmpty:
                End(ConnectionEndReason.Quit, Ok("Logged out"), effects);
                break;
            case "STARTTLS" when arguments.IsEmpty && OffersStartTls:
                effects.Add(Ok("Begin the TLS negotiation"));
                effects.Add(new ManageSieveEffect.StartTls());
                break;
            case "STARTTLS" when arguments.IsEmpty:
                Refuse(No("STARTTLS is not available on this connection"), effects);
                break;
            case "AUTHENTICATE" when User is not null:
                Refuse(No("A user is already logged in"), effects);
                break;
            case "AUTHENTICATE" when arguments is [_] or [_, { IsString: true }]:
                Authenticate(arguments, effects);
                break;
            case "UNAUTHENTICATE" when arguments.IsEmpty && User is not null:
                User = null;
                effects.Add(Ok("Logged out"));
                effects.Add(new ManageSieveEffect.Release());
                break;
            case "UNAUTHENTICATE" when arguments.IsEmpty:
                Refuse(No("No user is logged in"), effects);
                break;
            case "CAPABILITY" or "NOOP" or "LOGOUT" or "STARTTLS" or "AUTHENTICATE" or "UNAUTHENTICATE":
                Refuse(No($"The arguments of {verb} are not valid"), effects);
                break;
            default:
                RunScriptCommand(verb, arguments, effects);
                break;
        }
    }

    private void RunScriptCommand(string verb, ReadOnlySpan<CommandWord> arguments, List<ManageSieveEffect> effects)
    {
        if (!ScriptCommands.Usage.TryGetValue(verb, out var usage))
        {
            Refuse(No("Unknown command"), effects);
        }
        else if (User is null)
        {
            Refuse(No("Log in first"), effects);
        }
        else if (ScriptCommands.Parse(verb, arguments) is { } request)
        {
            effects.Add(new ManageSieveEffect.Run(request));
        }
        else
        {
            Refuse(No($"The syntax is {verb}{usage}, with names in UTF-8"), effects);
        }
    }

    private void Announce(string text, List<ManageSieveEffect> effects)
    {
        var mechanisms = options.Mechanisms.Where(name => options.AllowsMechanism(name, _channel));
        effects.Add(Capabilities(mechanisms, OffersStartTls, User?.Address, User is null ? Doors : null));
        if (MayForward)
        {
            effects.Add(ManageSieveReplies.Line(Quote(XclientFields.Verb)));
        }

        effects.Add(Ok(text));
    }

    /// <summary>RFC 5804 §2.1: "AUTHENTICATE" SP auth-type [SP string].</summary>
    private void Authenticate(ReadOnlySpan<CommandWord> arguments, List<ManageSieveEffect> effects)
    {
        var mechanism = arguments[0].Text?.ToUpperInvariant() ?? "";
        ReadOnlyMemory<byte>? initialResponse = null;
        if (!options.Mechanisms.Contains(mechanism))
        {
            Refuse(No("This mechanism is not supported"), effects);
            return;
        }

        if (!options.AllowsMechanism(mechanism, _channel))
        {
            Refuse(No("This mechanism needs TLS", "ENCRYPT-NEEDED"), effects);
            return;
        }

        if (arguments is [_, var encoded])
        {
            if (!SaslBase64.TryDecode(encoded.Bytes, out var decoded))
            {
                Refuse(No("The initial response is not base64"), effects);
                return;
            }

            initialResponse = decoded;
        }

        _exchange = options.CreateSaslExchange(mechanism, _binding)
            ?? throw new InvalidOperationException($"The advertised SASL mechanism {mechanism} could not be created.");
        Take(_exchange.Begin(initialResponse), effects);
    }

    /// <summary>A response is one string. An empty line stands for an empty one, as some clients send it.</summary>
    private void Respond(ReadOnlySpan<CommandWord> words, List<ManageSieveEffect> effects)
    {
        if (words is [{ Bytes: [(byte)'*'] }])
        {
            _exchange = null;
            effects.Add(No("Authentication was cancelled"));
        }
        else if (words is [] or [{ IsString: true }]
            && SaslBase64.TryDecode(words.IsEmpty ? [] : words[0].Bytes, out var response))
        {
            Take(_exchange!.Respond(response), effects);
        }
        else
        {
            Refuse(No("The response is not a string in base64"), effects);
        }
    }

    private void Take(SaslStep step, List<ManageSieveEffect> effects)
    {
        _exchange = step is SaslStep.Challenge or SaslStep.Question ? _exchange : null;
        switch (step)
        {
            case SaslStep.Challenge challenge:
                effects.Add(ManageSieveReplies.Line(Quote(Convert.ToBase64String(challenge.Octets.Span))));
                break;
            case SaslStep.Question question:
                effects.Add(new ManageSieveEffect.Authenticate(question));
                break;
            case SaslStep.Succeeded when _isDraining:
                TimedOut(ConnectionEndReason.Draining, effects);
                break;
            case SaslStep.Succeeded succeeded:
                _admitting = succeeded.Identity;
                MayForward = false;
                effects.Add(new ManageSieveEffect.Admit(succeeded.Identity));
                break;
            case SaslStep.Failed { Why: SaslFailure.BadCredentials }:
                if (++LogonFailures > options.MaxLogonFailures && options.MaxLogonFailures > 0)
                {
                    TimedOut(ConnectionEndReason.LogonFailures, effects);
                }
                else
                {
                    effects.Add(No("Authentication failed"));
                }

                break;
            case SaslStep.Failed { Obstacle: LoginObstacle.Locked }:
                effects.Add(No(LoginObstacles.LockedText, TryLater));
                break;
            case SaslStep.Failed { Obstacle: LoginObstacle.ClientRefused }:
                effects.Add(No(LoginObstacles.ClientRefusedText, TryLater));
                break;
            case SaslStep.Failed { Obstacle: LoginObstacle.SwitchedOff }:
                effects.Add(No(LoginObstacles.SwitchedOffText));
                break;
            case SaslStep.Failed { Why: SaslFailure.Malformed }:
                Refuse(No("The response is not valid for this mechanism"), effects);
                break;
            default:
                effects.Add(No("Logins are not possible now; try again later", TryLater));
                break;
        }
    }

    /// <summary>Counts a protocol error and aborts any login. Too many consecutive errors end the session.</summary>
    private void Refuse(ManageSieveEffect.Reply? reply, List<ManageSieveEffect> effects)
    {
        _exchange = null;
        ProtocolErrors++;
        if (++_errorsInARow > ErrorsInARowMax)
        {
            TimedOut(ConnectionEndReason.ProtocolErrors, effects);
        }
        else if (reply is not null)
        {
            effects.Add(reply);
        }
    }

    private void End(ConnectionEndReason why, ManageSieveEffect.Reply? reply, List<ManageSieveEffect> effects)
    {
        (_isClosed, _exchange) = (true, null);
        if (reply is not null)
        {
            effects.Add(reply);
        }

        effects.Add(new ManageSieveEffect.End(why));
    }
}
