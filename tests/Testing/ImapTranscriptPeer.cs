using System.Buffers;
using System.Globalization;
using System.Text;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Wire;

namespace MailCluster.Testing;

/// <summary>
/// An IMAP session behind a framer, as in the real server, with canned answers to its requests. The password is
/// "secret". For the user "away" the store is unavailable, and "silent" gets no answer. Options: messages=n login
/// select tls=offer|active type=… auth=mechanism,… enable=extension subscribed=n exact hears gone slow, and limits by
/// name.
/// </summary>
public sealed class ImapTranscriptPeer : ITranscriptPeer
{
    private static readonly ScramKeys Keys =
        ScramSha256.Derive("secret", Convert.FromBase64String("W22ZaJ0SNY7soEsUEjb6gQ=="), ScramSha256.IterationsMin);

    private readonly List<ImapEffect> _effects = [];
    private readonly List<string> _output = [];
    private readonly Dictionary<FolderId, Annotation[]> _annotations = [];
    private IReadOnlyDictionary<string, string> _settings = new Dictionary<string, string>();
    private ScriptedMailbox _mailbox = new(0);
    private ImapSession? _session;
    private LineFramer _framer;
    private long _literal = -1;
    private bool _isKept;

    /// <summary>Another session's removal of this message is committed just before the next change.</summary>
    private Uid? _leaving;
    private bool _dropsInput;
    private bool _failsToRefresh;

    public ImapSession Session => _session ?? throw new InvalidOperationException("Not started.");

    /// <summary>Called with the effects of each step before they are executed.</summary>
    public Action<IReadOnlyList<ImapEffect>>? Inspect { get; init; }

    public static ImapSessionOptions Options(IReadOnlyDictionary<string, string> settings) => new()
    {
        LoginType = Enum.Parse<LoginType>(settings.GetValueOrDefault("type", nameof(LoginType.PlainTextLogin))),
        OffersStartTls = settings.GetValueOrDefault("tls") == "offer",
        MaxCommandSize = Number(settings, "max-command", new ImapSessionOptions().MaxCommandSize),
        MaxLiteralSize = Number(settings, "max-literal", 64 * 1024),
        MaxMessageSize = Number(settings, "max-message", 1_000_000),
        MaxLogonFailures = Number(settings, "max-logons", 3),
        MaxProtocolErrors = Number(settings, "max-errors", 50),
        Mechanisms = settings.TryGetValue("auth", out var auth) ? [.. auth.Split(',')] : SaslMechanisms.OfOurOwn,
        CreateSaslExchange = (name, _) =>
            SaslMechanisms.TryCreate(name, new SaslContext("server-nonce"), out var exchange) ? exchange : null,
    };

    public void Start(IReadOnlyDictionary<string, string> settings)
    {
        _settings = settings;
        _mailbox = new ScriptedMailbox(Number(settings, "messages", 0));
        if (Number(settings, "subscribed", 0) is > 0 and var names)
        {
            _mailbox.Change(new MailboxChange.Subscribe([.. Enumerable.Range(1, names).Select(n => $"f{n}")], true));
        }

        _session = new ImapSession(Options(settings), settings.GetValueOrDefault("tls") == "active")
        {
            Now = DateTimeOffset.FromUnixTimeSeconds(1_000_000_000),
        };
        Session.Start(_effects);
        CarryOut();
        if (settings.ContainsKey("login") || settings.ContainsKey("select"))
        {
            Say("L1 LOGIN alice secret");
            _output.Clear();
        }

        if (settings.TryGetValue("enable", out var extension))
        {
            Say($"L3 ENABLE {extension}");
            _output.Clear();
        }

        if (settings.ContainsKey("select"))
        {
            Say("L2 SELECT INBOX");
            _output.Clear();
        }
    }

    public SequencePosition Feed(in ReadOnlySequence<byte> input)
    {
        _dropsInput = false;
        var rest = input;
        while (!_dropsInput && Session.Expects != ImapExpects.Nothing)
        {
            if (_literal >= 0)
            {
                if (rest.Length < _literal)
                {
                    return rest.Start;
                }

                var octets = rest.Slice(0, _literal).ToArray();
                rest = rest.Slice(_literal);
                Receive(octets);
                continue;
            }

            if (Session.Expects != ImapExpects.Line)
            {
                return rest.Start;
            }

            var isRead = _framer.TryRead(rest, Session.LineOctetsMax, out var line, out var consumed, out var fault);
            if (!isRead || fault != LineFault.None)
            {
                Session.Skipped(rest.Slice(rest.Start, consumed));
            }

            if (isRead && fault == LineFault.None)
            {
                Session.Line(line.ToArray(), _effects);
            }
            else if (isRead)
            {
                Session.LineFault(fault, _effects);
            }

            rest = rest.Slice(consumed);
            CarryOut();
            if (!isRead)
            {
                return rest.Start;
            }
        }

        return input.End;
    }

    public void Happen(string what)
    {
        Session.HasNews = _settings.ContainsKey("hears");
        if (what == "drain")
        {
            Session.Drain();
        }
        else if (what is "arrives" or "arrives and cannot be read")
        {
            _failsToRefresh = what != "arrives";
            _mailbox.Add();
            Session.Changed(_effects);
        }
        else if (what == "the next read fails")
        {
            _failsToRefresh = true;
        }
        else if (what == "keep-alive")
        {
            Session.Changed(_effects, isKeepAlive: true);
        }
        else if (what.Split(' ') is ["another", "session", "is", "removing", "UID", var leaving])
        {
            _leaving = new Uid(uint.Parse(leaving, CultureInfo.InvariantCulture));
        }
        else if (what.Split(' ') is ["another", "session", var does, "UID", var uid])
        {
            _mailbox.ChangeElsewhere(does, new Uid(uint.Parse(uid, CultureInfo.InvariantCulture)));
        }
        else
        {
            Session.TimedOut(Enum.Parse<ConnectionEndReason>(what["end ".Length..]), _effects);
        }

        CarryOut();
    }

    public IReadOnlyList<string> TakeOutput()
    {
        string[] output = [.. _output];
        _output.Clear();
        return output;
    }

    private static int Number(IReadOnlyDictionary<string, string> settings, string key, int otherwise) =>
        settings.TryGetValue(key, out var text) ? int.Parse(text, CultureInfo.InvariantCulture) : otherwise;

    private void Say(string line)
    {
        Session.Line(Encoding.ASCII.GetBytes(line), _effects);
        CarryOut();
    }

    private void Receive(byte[] octets)
    {
        _literal = -1;
        if (_isKept)
        {
            Session.Answer(octets, _effects);
        }
        else
        {
            Session.Answer(
                new ArrivedMessage(new BodyId(900), (uint)octets.Length, (uint)octets.Length, default), _effects);
        }

        CarryOut();
    }

    private void CarryOut()
    {
        ImapEffect[] effects = [.. _effects];
        _effects.Clear();
        Inspect?.Invoke(effects);
        foreach (var effect in effects)
        {
            CarryOut(effect);
        }
    }

    private void CarryOut(ImapEffect effect)
    {
        switch (effect)
        {
            case ImapEffect.Respond respond:
                Say(respond.Octets.Span);
                break;
            case ImapEffect.ReceiveLiteral literal:
                (_literal, _isKept) = (literal.Octets, true);
                break;
            case ImapEffect.SkipLiteral skipped:
                (_literal, _isKept) = (skipped.Octets, true);
                break;
            case ImapEffect.ReceiveMessage message:
                (_literal, _isKept) = (message.Octets, false);
                break;
            case ImapEffect.Authenticate ask:
                Authenticate(ask.Value);
                break;
            case ImapEffect.OpenMailbox:
                Answer(new MailboxOpening(IsInUse: _settings.ContainsKey("in-use")));
                break;
            case ImapEffect.StartTls:
                _output.Add("E: StartTls");
                _dropsInput = true;
                Answer(new TlsStarted(null));
                break;
            case ImapEffect.Compress:
                _output.Add("E: Compress");
                Answer(new CompressionStarted());
                break;
            case ImapEffect.Watch watch:
                _output.Add($"E: Watch {watch.IsOn}");
                break;
            case ImapEffect.LeaveFolder:
                break;
            case ImapEffect.Refresh or ImapEffect.FindRemoved when _failsToRefresh:
                _failsToRefresh = false;
                Session.HasNews = _settings.ContainsKey("hears");
                Session.Unavailable(_effects);
                CarryOut();
                break;
            case ImapEffect.Search or ImapEffect.Sort or ImapEffect.Thread when _settings.ContainsKey("slow"):
                Answer(new OutOfTime());
                break;
            case ImapEffect.End end:
                _output.Add("E: End " + end.Reason);
                break;
            default:
                Ask(effect);
                break;
        }
    }

    private void Ask(ImapEffect question)
    {
        switch (question)
        {
            case ImapEffect.ListFolders:
                Answer(_mailbox.List());
                break;
            case ImapEffect.CountFolder count:
                Answer(_mailbox.List().Folders.Single(folder => folder.Id == count.Folder.Id).Counts!);
                break;
            case ImapEffect.OpenFolder open:
                Answer(new OpenedFolder(_mailbox.View(open.Folder), RecentFrom: new Uid(1)));
                break;
            case ImapEffect.ReadFolder read:
                Answer(new OpenedFolder(_mailbox.View(read.Folder)));
                break;
            case ImapEffect.Refresh:
                Session.HasNews = false;
                Answer(new OpenedFolder(_mailbox.View(FolderId.Inbox), _settings.ContainsKey("exact"), new Uid(1)));
                break;
            case ImapEffect.Change change:
                Change(change);
                break;
            case ImapEffect.Fetch fetch:
                Fetch(fetch);
                break;
            case ImapEffect.Search search:
                Answer(new Found([.. Enumerable.Range(0, search.View.Count).Where(
                    place => search.Keys.Matches(search.View, place, new Text(place)))]));
                break;
            case ImapEffect.Sort sort:
                _output.Add($"E: Sort {string.Join(' ', sort.Order)}");
                Answer(new Found([.. Enumerable.Range(0, sort.View.Count).Reverse()]));
                break;
            case ImapEffect.Thread thread:
                Answer(new Threads(
                    thread.View.Count == 0 ? [] : [new(0, [new(1, []), new(2, [])]), new(null, [new(3, [])])]));
                _output.Add($"E: Thread {thread.ByReferences}{(thread.IsRefs ? " REFS" : "")}");
                break;
            case ImapEffect.FindRemoved:
                Answer(new RemovedUids(_mailbox.RemovedElsewhere.IsEmpty ? null : _mailbox.RemovedElsewhere));
                break;
            case ImapEffect.ReadAnnotations read:
                Answer<Annotation[]>([.. _annotations.GetValueOrDefault(read.Folder?.Id ?? default, [])]);
                break;
            case ImapEffect.WriteAnnotations write:
                Annotate(write.Folder?.Id ?? default, write.Entries);
                break;
            case ImapEffect.ReadAcl:
                Answer<Grant[]>([new(default, default, "$a team", AccessRights.Writer)]);
                break;
            case ImapEffect.WriteAcl write:
                var rights = RightsText.Format(write.Rights.Of(AccessRights.Reader));
                _output.Add($"E: WriteAcl {write.Identifier} {(rights.Length > 0 ? rights : "none")}");
                Answer(new MailboxChanged(ChangeOutcome.Done));
                break;
            case ImapEffect.ShowQuota:
                Answer(new QuotaShown(5000, 1024 * 1024));
                break;
            default:
                throw new InvalidOperationException(question.ToString());
        }
    }

    private void Annotate(FolderId folder, Annotation[] entries)
    {
        _annotations[folder] =
        [
            .. entries.UnionBy(_annotations.GetValueOrDefault(folder, []), entry => entry.Name)
                .Where(entry => entry.Value is not null),
        ];
        Answer(new MailboxChanged(ChangeOutcome.Done));
    }

    private void Fetch(ImapEffect.Fetch fetch)
    {
        _output.Add($"E: Fetch {string.Join(' ', fetch.Places)}: {fetch.Plan.Items}"
            + string.Concat(fetch.Plan.Sections.Select(
                static section => $" {section.Form} [{section.Name}] {section.Offset} {section.Length}")));
        Answer(new Fetched(Gone: _settings.ContainsKey("gone") ? [1] : null));
    }

    private void Change(ImapEffect.Change change)
    {
        if (_settings.ContainsKey("away"))
        {
            Session.Unavailable(_effects);
            CarryOut();
        }
        else if (_leaving is { } uid && change.Value is not MailboxChange.CreateFolders)
        {
            _leaving = null;
            _mailbox.ChangeElsewhere("removes", uid);
            Answer(new MailboxChanged(ChangeOutcome.Conflict));
        }
        else
        {
            Answer(_mailbox.Change(change.Value));
        }
    }

    private void Answer<T>(T answer)
        where T : class
    {
        Session.Answer(answer, _effects);
        CarryOut();
    }

    private void Authenticate(SaslStep.Question question)
    {
        switch (question)
        {
            case SaslStep.CheckPassword { User: "silent" }:
                break;
            case SaslStep.CheckPassword check:
                _output.Add($"E: CheckPassword [{check.AuthorizationIdentity}] [{check.User}] [{check.Password}]");
                Answer<SaslAnswer>(check.Password switch
                {
                    "secret" => new SaslAnswer.PasswordAccepted(IdentityOf(check.User)),
                    "away" => new SaslAnswer.Unavailable(),
                    _ => new SaslAnswer.PasswordRefused(),
                });
                break;
            case SaslStep.FindKeys find:
                Answer<SaslAnswer>(new SaslAnswer.Keys(Keys, find.User == "nobody" ? null : IdentityOf(find.User)));
                break;
            default:
                Answer<SaslAnswer>(new SaslAnswer.TokenRefused());
                break;
        }
    }

    private static SaslIdentity IdentityOf(string user) =>
        new(new AccountId(7), new TenantId(1), user + "@example.test");

    private void Say(ReadOnlySpan<byte> octets)
    {
        foreach (var line in Encoding.UTF8.GetString(octets).TrimEnd('\n').Split('\n'))
        {
            _output.Add("S: " + line.TrimEnd('\r'));
        }
    }

    /// <summary>A searchable message whose subject is its position in the folder.</summary>
    private sealed class Text(int place) : ISearchedText
    {
        public DateOnly? Sent => new DateOnly(2001, 9, 9);

        public string? Body => $"body {place}";

        public string Header => $"Subject: {place}";

        public IEnumerable<string> Field(string name) =>
            name.Equals("SUBJECT", StringComparison.OrdinalIgnoreCase) ? [$"{place}"] : [];
    }
}
