using System.Text;
using MailCluster.Shared;
using MailCluster.Shared.ManageSieve;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Wire;

namespace MailCluster.Testing;

/// <summary>Drives a ManageSieve session as its driver would. The password of every user is "secret".</summary>
internal sealed class ManageSieveClient
{
    public const string Login = "AUTHENTICATE \"PLAIN\" \"AGFubgBzZWNyZXQ=\"\r\n";

    private readonly StringBuilder _output = new();
    private readonly List<ManageSieveEffect> _effects = [];

    public ManageSieveClient(bool isTlsActive = true)
    {
        var options = new ManageSieveOptions
        {
            OffersStartTls = true,
            CreateSaslExchange = (name, _) =>
                SaslMechanisms.TryCreate(name, new SaslContext("nonce"), out var exchange) ? exchange : null,
        };
        Session = new(options, isTlsActive);
    }

    public ManageSieveSession Session { get; }

    public List<ScriptRequest> Requests { get; } = [];

    /// <summary>The result of every request.</summary>
    public ScriptResult Result { get; set; } = new ScriptResult.Done();

    public ConnectionEndReason? Ended { get; private set; }

    public string Send(string text) => Send(Encoding.UTF8.GetBytes(text));

    /// <summary>Returns the responses. Input behind the last complete line or literal is dropped.</summary>
    public string Send(ReadOnlySpan<byte> input)
    {
        _output.Clear();
        while (Ended is null && input.IndexOf((byte)'\n') is >= 0 and var end)
        {
            if (input[..end] is [.. var line, (byte)'\r'])
            {
                Session.Line(line, _effects);
            }
            else
            {
                Session.LineFault(LineFault.BareLineFeed, _effects);
            }

            input = input[(end + 1)..];
            for (var i = 0; i < _effects.Count; i++)
            {
                Run(_effects[i], ref input);
            }

            _effects.Clear();
        }

        return _output.ToString();
    }

    private void Run(ManageSieveEffect effect, ref ReadOnlySpan<byte> input)
    {
        switch (effect)
        {
            case ManageSieveEffect.Reply reply:
                _output.Append(Encoding.UTF8.GetString(reply.Bytes.Span));
                break;
            case ManageSieveEffect.ReadLiteral literal:
                var size = Math.Min(literal.Size, input.Length);
                Session.Literal(literal.IsKept ? input[..size].ToArray() : []);
                input = input[size..];
                break;
            case ManageSieveEffect.Authenticate { Question: SaslStep.CheckPassword check }:
                Session.Authenticated(
                    check.Password == "secret"
                        ? new SaslAnswer.PasswordAccepted(new(default, default, check.User))
                        : new SaslAnswer.PasswordRefused(),
                    _effects);
                break;
            case ManageSieveEffect.Authenticate:
                Session.Authenticated(new SaslAnswer.Unavailable(), _effects);
                break;
            case ManageSieveEffect.Admit:
                Session.Admitted(null, _effects);
                break;
            case ManageSieveEffect.StartTls:
                Session.TlsStarted(null, _effects);
                break;
            case ManageSieveEffect.Run run:
                Requests.Add(Session.User is null ? throw new InvalidOperationException("No login.") : run.Request);
                ScriptCommands.Respond(Result, _effects);
                break;
            case ManageSieveEffect.End end:
                Ended = end.Reason;
                break;
        }
    }
}
