using System.Buffers;
using MailCluster.Actors;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Runs the effects of an IMAP session. There is one instance per connection.</summary>
internal sealed class ImapDriver(ISessionTurns turns, ImapSession session, ImapBinding binding, EdgeServices services)
    : IProtocolDriver
{
    private const string Protocol = "imap";

    private readonly EffectQueue<ImapEffect> _effects = new();
    private readonly LogonGuard _logons = new(turns, Protocol, services);
    private AccountId? _account;
    private SelectedFolder? _folder;
    private readonly List<BodySpool> _messages = [];
    private FetchOut? _fetch;
    private bool _hasUpdates;
    private bool _isKeepAliveDue;

    public int LineOctetsMax => session.LineOctetsMax;

    /// <summary>Disconnecting between commands is safe, because clients reconnect and no state is lost.</summary>
    public bool IsBusy => session.Expects == ImapExpects.Answer || session.IsInCommand;

    public long Commands { get; private set; }

    public long Messages { get; private set; }

    public long ProtocolErrors => session.ProtocolErrors;

    public Task WritingOutput => _fetch?.Reading ?? Task.CompletedTask;

    public void Start(ConnectionSlot slot, DateTimeOffset now)
    {
        if (slot.Refusal is { } why)
        {
            session.TimedOut(
                why == ConnectionRefusal.Draining ? ConnectionEndReason.Draining : ConnectionEndReason.LimitExceeded,
                _effects.List);
        }
        else
        {
            session.Start(_effects.List);
        }
    }

    public void Line(ReadOnlySpan<byte> line, DateTimeOffset now)
    {
        Commands++;
        session.Now = now;
        BeginCommand();
        session.Line(line, _effects.List);
        EndStep();
    }

    public int TakeRun(ReadOnlySpan<byte> line, ReadOnlySpan<byte> following)
    {
        BeginCommand();
        var (commands, octets) = session.TakeRun(line, following, _effects.List);
        Commands += commands;
        return octets;
    }

    public void Skipped(in ReadOnlySequence<byte> octets) => session.Skipped(octets);

    public void Fault(LineFault fault, DateTimeOffset now)
    {
        Commands++;
        session.LineFault(fault, _effects.List);
        EndStep();
    }

    public void TimedOut(ConnectionEndReason why)
    {
        _effects.Clear();
        session.TimedOut(why, _effects.List);
    }

    public void Drain() => session.Drain();

    public void Woken() => _hasUpdates = true;

    public void KeepAlive()
    {
        _isKeepAliveDue = true;
        _folder?.RequireSynchronization();
        turns.Wake();
    }

    public bool WriteReplies()
    {
        while (_effects.TryPeek(out var effect))
        {
            if (effect is not ImapEffect.Respond { Octets: { Length: <= (int)IOutgoing.UnflushedMax } octets })
            {
                return false;
            }

            _effects.Dequeue();
            turns.Connection.Output.Write(octets.Span);
        }

        return !_hasUpdates;
    }

    public bool CarryOut()
    {
        if (!WriteReplies() && !_effects.TryPeek(out _) && _hasUpdates)
        {
            session.Changed(_effects.List, _isKeepAliveDue);
            (_hasUpdates, _isKeepAliveDue) = (false, false);
        }

        if (WriteReplies() || !_effects.TryPeek(out var effect))
        {
            return false;
        }

        _effects.Dequeue();
        CarryOut(effect);
        return true;
    }

    public void ReleaseIdleBuffers()
    {
    }

    public void Abandon()
    {
        _logons.LeaveContext();
        LeaveFolder();
        DropMessages(isKept: false);
        // Do not return the FETCH buffers to the pool: a read into them may still be running.
        if (_account is { } account && binding.MaxConnectionsPerUser is not null)
        {
            services.Limits.Release(binding.Edge.Scope, account, turns.Connection.Id);
        }
    }

    private void BeginCommand()
    {
        _folder?.RequireSynchronization();
        session.HasNews = _folder is { HasChanged: true };
    }

    private void CarryOut(ImapEffect effect)
    {
        switch (effect)
        {
            case ImapEffect.Respond respond:
                turns.Send(new OctetsOut(respond.Octets), static () => { });
                break;
            case ImapEffect.ReceiveLiteral literal:
                Receive(literal.Octets, isKept: true);
                break;
            case ImapEffect.SkipLiteral literal:
                Receive(literal.Octets, isKept: false);
                break;
            case ImapEffect.ReceiveMessage message:
                Receive(message);
                break;
            case ImapEffect.Authenticate ask:
                turns.Connection.Forward(session.ForwardedAddress);
                _logons.Ask(ask.Value, LoggedIn);
                break;
            case ImapEffect.OpenMailbox open:
                Open(open.Account);
                break;
            case ImapEffect.StartTls:
                turns.StartTls(() => Answer(new TlsStarted(turns.Connection.BindingFor(binding.Session.Mechanisms))));
                break;
            case ImapEffect.Compress:
                turns.Compress(() => Answer(new CompressionStarted()));
                break;
            case ImapEffect.Watch watch:
                Watch(watch.IsOn);
                break;
            case ImapEffect.LeaveFolder:
                LeaveFolder();
                break;
            case ImapEffect.End end:
                turns.End(end.Reason);
                break;
            default:
                Ask(effect);
                break;
        }
    }

    /// <summary>Runs an effect that needs an answer from the store or the mailbox.</summary>
    private void Ask(ImapEffect question)
    {
        var mailbox = _account!.Value.Mailbox;
        switch (question)
        {
            case ImapEffect.ListFolders { Only: { } name }:
                Ask(() => services.Folders.FindAsync(mailbox, name, CancellationToken.None));
                break;
            case ImapEffect.ListFolders list:
                Ask(() => list.WithCounts ? CountAllAsync(mailbox)
                    : services.Folders.ListAsync(mailbox, withCounts: false, CancellationToken.None));
                break;
            case ImapEffect.CountFolder count:
                Ask(() => CountAsync(mailbox, count.Folder));
                break;
            case ImapEffect.OpenFolder open:
                LeaveFolder();
                _folder = new(services.Folders, services.Recent, mailbox, open);
                Ask(() => _folder.RefreshAsync(default));
                break;
            case ImapEffect.ReadFolder read:
                Ask(() => ReadFolderAsync(mailbox, read.Folder));
                break;
            case ImapEffect.Refresh refresh:
                Ask(() => _folder!.RefreshAsync(refresh.AtLeast));
                break;
            case ImapEffect.Change change:
                // The rest of the command must see this change, or the one that it conflicts with.
                _folder?.RequireSynchronization();
                Ask(() => ChangeAsync(mailbox, change));
                break;
            case ImapEffect.Fetch fetch:
                Send(fetch);
                break;
            case ImapEffect.Search or ImapEffect.Sort or ImapEffect.Thread:
                var answers = new SearchAnswers(
                    services.Search, services.Tenants, mailbox, new(services.Time, turns.Connection.Gone));
                Ask(() => answers.AnswerAsync(question));
                break;
            case ImapEffect.FindRemoved find:
                Ask(() => FindRemovedAsync(mailbox, find));
                break;
            case ImapEffect.ShowQuota:
                Ask(() => ShowQuotaAsync(mailbox));
                break;
            case ImapEffect.ReadAnnotations read:
                Ask(() => services.Annotations.ReadAsync(mailbox, read.Folder));
                break;
            case ImapEffect.WriteAnnotations write:
                Ask(() => services.Annotations.WriteAsync(mailbox, write.Folder, write.Entries));
                break;
            default:
                throw new System.Diagnostics.UnreachableException();
        }
    }

    private void Ask<TAnswer>(Func<ValueTask<TAnswer?>> question)
        where TAnswer : class => turns.Ask(OrNullAsync(question), AnswerOrFail);

    private void AnswerOrFail<TAnswer>(TAnswer? answer)
        where TAnswer : class
    {
        if (answer is null)
        {
            session.Unavailable(_effects.List);
            EndStep();
            return;
        }

        Answer(answer);
    }

    private async ValueTask<TAnswer?> OrNullAsync<TAnswer>(Func<ValueTask<TAnswer?>> question)
        where TAnswer : class
    {
        try
        {
            return await question().ConfigureAwait(false);
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException)
        {
            // Idling sessions retry every few seconds, which would flood the log during an outage.
            if (session.State != ImapStates.Idle)
            {
                MessagesLog.StoreUnavailable(services.Log, e.Message);
            }

            return null;
        }
    }

    private void Answer<TAnswer>(TAnswer answer)
        where TAnswer : class
    {
        session.Answer(answer, _effects.List);
        EndStep();
    }

    private void LoggedIn(SaslAnswer answer)
    {
        if (session.CommandName == "LOGIN")
        {
            services.Logins.CountPass(Protocol, "LOGIN", answer);
        }

        Answer(answer);
    }

    private void EndStep()
    {
        var (ok, no, bad) = session.Verdicts;
        session.Verdicts = default;
        CountReplies("ok", ok);
        CountReplies("no", no);
        CountReplies("bad", bad);
        _logons.Note(session.LogonFailures);
        if (session.Expects != ImapExpects.Answer && session.State != ImapStates.Sasl)
        {
            _logons.LeaveContext();
        }

        if (session.Expects != ImapExpects.Answer && !session.IsInCommand)
        {
            DropMessages(isKept: false);
        }

        turns.Connection.InactivityTimeout =
            session.IsAuthenticated ? binding.AuthenticatedTimeout : binding.PreAuthenticatedTimeout;
    }

    private void CountReplies(string verdict, int count)
    {
        for (; count > 0; count--)
        {
            services.Metrics.Replied(Protocol, verdict);
        }
    }

    private void Open(AccountId account)
    {
        _logons.Succeeded(session.ProvenIdentity!);
        if (binding.MaxConnectionsPerUser is not { } limit)
        {
            _account = account;
            Answer(new MailboxOpening(IsInUse: false));
            return;
        }

        turns.Ask(services.Limits.AdmitAsync(binding.Edge.Scope, account, turns.Connection.Id, limit), admission =>
        {
            if (admission == Admission.Unreachable)
            {
                session.Unavailable(_effects.List);
                EndStep();
                return;
            }

            _account = admission == Admission.TooMany ? null : account;
            Answer(new MailboxOpening(IsInUse: admission == Admission.TooMany));
        });
    }

    private void Receive(long octets, bool isKept)
    {
        var literal = new LiteralIn(octets, isKept);
        turns.Receive(literal, () => Answer(literal.Octets));
    }

    /// <summary>Stages an APPEND message in the store as it arrives, as SMTP does.</summary>
    private void Receive(ImapEffect.ReceiveMessage arriving)
    {
        var message = NewMessage(arriving);
        _messages.Add(message);
        message.ExpectChunk(arriving.Octets, isLast: true);
        turns.Receive(message, () => Answer(new ArrivedMessage(
            message.Body, (uint)message.StoredOctets, message.WireOctets, message.Traits,
            IsRefused: message.Summary.Fault is BodyFault.OutOfResources or BodyFault.Unavailable)));
    }

    private BodySpool NewMessage(ImapEffect.ReceiveMessage message) => new(
        services.NewStaging(), [],
        new SmtpTransaction(
            "", "", SmtpPath.Null, message.IsBinary ? SmtpBodyKind.BinaryMime : SmtpBodyKind.EightBitMime,
            SmtpUtf8: true, null, [], message.Octets),
        isDotStuffed: false, new HeaderScanner([]),
        // Only the first message is held in memory: there may be a thousand.
        _messages.Count == 0 ? BodyLayout.HeadOctetsMax : 0);

    private void DropMessages(bool isKept)
    {
        foreach (var message in _messages)
        {
            if (!isKept)
            {
                message.Discard();
            }

            message.Dispose();
        }

        _messages.Clear();
    }

    private async ValueTask<MailboxFolders?> CountAllAsync(MailboxId mailbox) =>
        await services.Folders.ListAsync(mailbox, withCounts: true, CancellationToken.None).ConfigureAwait(false)
            is { } all ? services.Recent.Correct(mailbox, all) : null;

    private async ValueTask<FolderCounts?> CountAsync(MailboxId mailbox, FolderRow folder) => services.Recent.Correct(
        mailbox, folder,
        await services.Folders.CountAsync(mailbox, folder, CancellationToken.None).ConfigureAwait(false));

    private async ValueTask<OpenedFolder?> ReadFolderAsync(MailboxId mailbox, FolderId id)
    {
        var folder = services.Folders.Open(mailbox, id);
        try
        {
            return new(await folder.SynchronizeAsync().ConfigureAwait(false));
        }
        finally
        {
            services.Folders.Close(folder);
        }
    }

    private async ValueTask<MailboxChanged?> ChangeAsync(MailboxId mailbox, ImapEffect.Change change)
    {
        if (change.Octets > 0 && !(change.IsCopyToTrash
            ? await services.Quotas.HasRoomInTrashAsync(mailbox, change.Octets, CancellationToken.None)
                .ConfigureAwait(false)
            : await services.Quotas.HasRoomAsync(mailbox, change.Octets, CancellationToken.None).ConfigureAwait(false)))
        {
            return new(ChangeOutcome.OverQuota);
        }

        var isAppend = change.Value is MailboxChange.Put { Messages: [var first, ..] }
            && first.Body == _messages.FirstOrDefault()?.Body;
        var bodies = isAppend ? await AppendedBodies.FinishAsync(services.Bodies, _messages).ConfigureAwait(false) : [];
        MailboxChanged changed;
        try
        {
            changed = await services.Folders.ChangeAsync(mailbox, change.Value, bodies).ConfigureAwait(false);
        }
        catch (AskFailedException e) when (
            change.Value is MailboxChange.Put && e.Why is not (AskFailure.NotHere or AskFailure.MailboxFull))
        {
            MessagesLog.StoreUnavailable(services.Log, e.Message);
            changed = new(ChangeOutcome.Unknown);
        }

        if (isAppend && changed.Outcome == ChangeOutcome.Unknown)
        {
            _messages.ForEach(static message => message.LeaveHead());
        }
        else if (isAppend && changed.Outcome == ChangeOutcome.Done)
        {
            DropMessages(isKept: true);
        }

        return changed;
    }

    private void Send(ImapEffect.Fetch fetch)
    {
        var responses = _fetch = new FetchOut(fetch, services.Bodies, services.Messages, services.Log);
        turns.Send(responses, () =>
        {
            Messages += responses.Sent.Messages;
            if (responses.Sent.Messages > 0)
            {
                services.Metrics.MessagesFetched(responses.Sent.Messages, responses.Sent.Octets);
            }

            responses.Release();
            _fetch = null;
            AnswerOrFail(responses.IsAnyUnavailable
                ? null : new Fetched(responses.Gone, responses.IsAnyUnknown, responses.Downgraded));
        });
    }

    private async ValueTask<RemovedUids?> FindRemovedAsync(MailboxId mailbox, ImapEffect.FindRemoved find) =>
        new(await services.Folders.FindRemovedAsync(mailbox, find.Folder, find.Since, CancellationToken.None)
            .ConfigureAwait(false));

    private async ValueTask<QuotaShown?> ShowQuotaAsync(MailboxId mailbox)
    {
        var (used, limit) = await services.Quotas.ShowAsync(mailbox, CancellationToken.None).ConfigureAwait(false);
        return new(used, limit);
    }

    private void Watch(bool isOn)
    {
        _folder?.Watch(isOn ? turns.Wake : null);
        _hasUpdates &= isOn;
        turns.Connection.KeepAlive(isOn);
    }

    private void LeaveFolder()
    {
        if (_folder is { } folder)
        {
            Watch(isOn: false);
            _folder = null;
            folder.Close();
        }
    }
}
