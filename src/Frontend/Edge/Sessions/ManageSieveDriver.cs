using System.Buffers;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.ManageSieve;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Wire;
using MailCluster.Storage.Stores.Filters.Sieve;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Runs the effects of a ManageSieve session. There is one instance per connection.</summary>
internal sealed class ManageSieveDriver(
    ISessionTurns turns, ManageSieveSession session, ManageSieveBinding binding, EdgeServices services)
    : IProtocolDriver
{
    public const string Protocol = "sieve";

    private readonly EffectQueue<ManageSieveEffect> _effects = new();
    private readonly SessionLogin _login = new(turns, Protocol, services);

    public int LineOctetsMax => ManageSieveSession.LineBytesMax;

    public bool IsBusy => session.IsInCommand;

    public bool IsInCommand => session.IsInCommand || session.IsAuthenticating;

    public string CommandName => session.CommandName;

    public long Commands { get; private set; }

    public long Messages => 0;

    public long ProtocolErrors => session.ProtocolErrors;

    public void Start(ConnectionSlot slot, DateTimeOffset now)
    {
        if (slot.Refusal is { } why)
        {
            _effects.List.Add(ConnectionRefusals.ForManageSieve(why));
            _effects.List.Add(new ManageSieveEffect.End(ConnectionEndReason.LimitExceeded));
        }
        else
        {
            session.Start(_effects.List);
        }
    }

    public void Line(ReadOnlySpan<byte> line, DateTimeOffset now)
    {
        Commands += session.IsInCommand ? 0 : 1;
        session.Line(line, _effects.List);
        NoteLogon();
    }

    public void Fault(LineFault fault, DateTimeOffset now) => session.LineFault(fault, _effects.List);

    public void TimedOut(ConnectionEndReason why)
    {
        _effects.Clear();
        session.TimedOut(why, _effects.List);
    }

    public void Drain() => session.Drain();

    public bool WriteReplies()
    {
        while (_effects.TryPeek(out var effect))
        {
            if (effect is not ManageSieveEffect.Reply reply || reply.Bytes.Length > IOutgoing.UnflushedMax)
            {
                return false;
            }

            _effects.Dequeue();
            turns.Connection.Output.Write(reply.Bytes.Span);
            Count(reply);
        }

        return true;
    }

    public bool CarryOut()
    {
        if (WriteReplies() || !_effects.TryTake(out ManageSieveEffect? effect))
        {
            return false;
        }

        switch (effect)
        {
            case ManageSieveEffect.Reply large:
                turns.Send(new OctetsOut(large.Bytes), () => Count(large));
                break;
            case ManageSieveEffect.ReadLiteral read:
                var literal = new LiteralIn(read.Size, read.IsKept);
                turns.Receive(literal, () => session.Literal(literal.Octets));
                break;
            case ManageSieveEffect.Authenticate ask:
                turns.Connection.Forward(session.ForwardedAddress);
                _login.Ask(ask.Question, answer =>
                {
                    session.Authenticated(answer, _effects.List);
                    NoteLogon();
                });
                break;
            case ManageSieveEffect.Admit admit:
                Admit(admit.User);
                break;
            case ManageSieveEffect.Release:
                Release();
                break;
            case ManageSieveEffect.StartTls:
                turns.StartTls(() => session.TlsStarted(
                    turns.Connection.BindingFor(binding.Session.Mechanisms), _effects.List));
                break;
            case ManageSieveEffect.Run run:
                // Compiling a large script takes too long for the thread that serves the sockets.
                var owner = SieveOwner.Of(Acting.Of(session.User!));
                turns.Ask(
                    new ValueTask<ScriptResult>(Task.Run(() => RunAsync(owner, run.Request))),
                    result => ScriptCommands.Respond(result, _effects.List));
                break;
            case ManageSieveEffect.End end:
                turns.End(end.Reason);
                break;
            default:
                throw new System.Diagnostics.UnreachableException();
        }

        return true;
    }

    public void ReleaseIdleBuffers()
    {
    }

    public void Abandon() => _login.Abandon();

    private static ScriptResult ResultOf(SieveOutcome outcome) => outcome.IsDone
        ? new ScriptResult.Done()
        : new ScriptResult.Refused(
            outcome.Status switch
            {
                SieveStatus.NotFound => "NONEXISTENT",
                SieveStatus.AlreadyExists => "ALREADYEXISTS",
                SieveStatus.Active => "ACTIVE",
                SieveStatus.TooLarge => ManageSieveReplies.MaxSize,
                SieveStatus.TooManyScripts => "QUOTA/MAXSCRIPTS",
                SieveStatus.OverQuota => "QUOTA",
                _ => null,
            },
            outcome.Message);

    private async Task<ScriptResult> RunAsync(SieveOwner owner, ScriptRequest request)
    {
        var scripts = services.Sieve.Scripts;
        var never = CancellationToken.None;
        using var audit = ScriptAudit.Begin(
            request, session.User!, EdgeText.Of(turns.Connection.LoginAddress), "ManageSieve");
        try
        {
            return request switch
            {
                ScriptRequest.List => new ScriptResult.Listed(
                    [.. (await scripts.ListAsync(owner, never)).Select(static one => (one.Name, one.IsActive))]),
                ScriptRequest.Get get => await scripts.GetAsync(owner, get.Name, never) is { } script
                    ? new ScriptResult.Content(script.Content) : ResultOf(ScriptRules.NotFound),
                ScriptRequest.Check check =>
                    await WithWarningsAsync(scripts.Check(owner, check.Content), check.Content),
                ScriptRequest.Put put =>
                    await WithWarningsAsync(await scripts.PutAsync(owner, put.Name, put.Content, never), put.Content),
                ScriptRequest.Activate activate => ResultOf(await scripts.ActivateAsync(owner, activate.Name, never)),
                ScriptRequest.Delete delete => ResultOf(await scripts.DeleteAsync(owner, delete.Name, never)),
                ScriptRequest.Rename rename =>
                    ResultOf(await scripts.RenameAsync(owner, rename.Name, rename.NewName, never)),
                ScriptRequest.HaveSpace space =>
                    ResultOf(await scripts.HaveSpaceAsync(owner, space.Name, space.Size, never)),
            };
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(services.Log, e.Message);
            return new ScriptResult.Refused(ManageSieveReplies.TryLater, "The store is unavailable; try again later.");
        }
    }

    private async Task<ScriptResult> WithWarningsAsync(SieveOutcome outcome, byte[] script) =>
        outcome.IsDone && session.User is { } user && await services.Sieve.Directory.WarnOfMissingAsync(
            user.Tenant, ScriptAddresses.Of(SieveLevel.User, script), CancellationToken.None) is { } warning
            ? new ScriptResult.Warned(warning) : ResultOf(outcome);

    private void Admit(SaslIdentity user) =>
        _login.Admit(user, binding.Edge.Scope, binding.MaxConnectionsPerUser, admission =>
        {
            var refusal = admission switch
            {
                LoginAdmission.TooMany => "This user has too many sessions",
                LoginAdmission.Unavailable => "Logins are not possible now; try again later",
                _ => null,
            };
            if (admission == LoginAdmission.TooMany)
            {
                turns.Timer.Excuse();
            }

            session.Admitted(refusal, _effects.List);
            turns.Connection.InactivityTimeout =
                refusal is null ? binding.AuthenticatedTimeout : binding.Edge.InactivityTimeout;
            if (_login.Passed is not null)
            {
                _ = WriteReplies();
                _login.Pass();
            }
        });

    private void Release()
    {
        _login.LogOut();
        turns.Connection.InactivityTimeout = binding.Edge.InactivityTimeout;
    }

    private void NoteLogon() => _login.EndStep(session.LogonFailures, session.IsAuthenticating);

    private void Count(ManageSieveEffect.Reply reply)
    {
        if (reply.Class is { } name)
        {
            services.Metrics.Replied(Protocol, name);
            turns.Timer.Replied(reply switch
            {
                { Class: "ok" } => CommandResult.Ok,
                _ when reply.Bytes.Span.StartsWith("NO (TRYLATER)"u8) => CommandResult.Failed,
                _ => CommandResult.Refused,
            });
        }
    }
}
