using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Shared.Smtp.Client;

namespace MailCluster.Remote.Smtp;

/// <summary>
/// Collects the replies of one delivery attempt, which can span several transactions and servers. A recipient that one
/// server defers is offered to the next (RFC 5321 §5.1).
/// </summary>
/// <param name="addressesMax">Addresses to try over all hosts; after them each further host still gets one try.</param>
internal sealed class DeliveryAttempt(Transfer transfer, int addressesMax)
{
    /// <summary>The maximum number of sessions that may defer the message. Each can cost a full upload.</summary>
    private const int SessionsMax = 5;

    /// <summary>The same limit per host, so that backup hosts are tried too.</summary>
    private const int SessionsPerHostMax = 2;

    private readonly (RecipientEnd End, TransferEnd.Answered From)?[] _replies =
        new (RecipientEnd, TransferEnd.Answered)?[transfer.Recipients.Length];

    private readonly List<(RemoteHost Host, IPAddress Address)> _sessions = [];

    /// <summary>Indexes of the recipients that the current session has yet to be offered.</summary>
    private List<int> _unsent = [];

    private IPAddress? _continuesAt;
    private int _batchMax;
    private bool _isInDoubt;

    public int AddressesLeft { get; set; } = addressesMax;

    /// <summary>At least one server has answered for the message.</summary>
    public bool HasReplies => _sessions.Count > 0;

    /// <summary>No other server is to be tried.</summary>
    public bool IsOver => _isInDoubt || _sessions.Count >= SessionsMax || Array.TrueForAll(_replies, IsFinal);

    /// <summary>The current session has recipients left for another transaction.</summary>
    public bool HasUnsent => _unsent.Count > 0;

    /// <summary>The fault that best explains why no server answered, and its host.</summary>
    public (string Host, HostFault Fault)? Failure { get; private set; }

    /// <summary>
    /// The last connection gave some recipients a final reply, but closed before the remaining ones were sent. This
    /// happens at servers that also limit the messages per connection.
    /// </summary>
    public bool MayReconnect => _continuesAt is not null;

    /// <summary>
    /// Yields the addresses that may be tried. An address is repeated while <see cref="MayReconnect"/> is true.
    /// </summary>
    public IEnumerable<IPAddress> AddressesToTry(RemoteHost host, IEnumerable<IPAddress> addresses)
    {
        using var others = addresses.Where(address => MayTry(host, address)).GetEnumerator();
        while (_continuesAt is not null || others.MoveNext())
        {
            var next = _continuesAt ?? others.Current;
            _continuesAt = null;
            yield return next;
        }
    }

    public bool MayTry(RemoteHost host, IPAddress address) =>
        !IsOver && _sessions.Count(session => ReferenceEquals(session.Host, host)) < SessionsPerHostMax
        && !_sessions.Exists(session => session.Address.Equals(address) && session.Host.Port == host.Port);

    public void Failed(string host, HostFault fault) =>
        Failure = fault.Supersedes(Failure?.Fault) ? (host, fault) : Failure;

    /// <summary>Starts over with every recipient that has no final reply.</summary>
    public void BeginSession()
    {
        _unsent = [.. Enumerable.Range(0, _replies.Length).Where(index => !IsFinal(_replies[index]))];
        _batchMax = _unsent.Count;
    }

    public Transfer NextTransaction() => _unsent.Count == _replies.Length ? transfer : transfer with
    {
        Recipients = [.. _unsent.Take(_batchMax).Select(index => transfer.Recipients[index])],
    };

    /// <summary>Records the replies to <see cref="NextTransaction"/>.</summary>
    public void Record(RemoteHost host, IPAddress address, TransferEnd.Answered answered, bool isInDoubt)
    {
        var ends = answered.Recipients;
        var isAnyTaken = ends.Any(static end => end.Fate == RecipientFate.Taken);
        List<int> excess = [];
        for (var i = 0; i < ends.Length; i++)
        {
            var (index, end) = (_unsent[i], ends[i]);
            if (Replaces(end, _replies[index]?.End))
            {
                _replies[index] = (end, answered);
            }

            if (end.Fate == RecipientFate.Deferred
                && ClientTransaction.IsTooManyRecipients(end.Reply.Code, end.Reply.Status))
            {
                excess.Add(index);
            }
        }

        // Excess recipients go in further transactions, as long as each makes progress (RFC 5321 §4.5.3.1.8).
        var goesOn = !isInDoubt && (isAnyTaken || ends.Any(static end => end.Fate == RecipientFate.Refused));
        _unsent = goesOn ? [.. excess, .. _unsent.Skip(ends.Length)] : [];
        _batchMax = excess.Count > 0 && isAnyTaken ? ends.Length - excess.Count : _batchMax;
        _continuesAt = HasUnsent ? address : null;
        _isInDoubt |= isInDoubt;
        if (!_sessions.Exists(session => ReferenceEquals(session.Host, host) && session.Address.Equals(address)))
        {
            _sessions.Add((host, address));
        }
    }

    /// <summary>The reply for each recipient. Requires <see cref="HasReplies"/>.</summary>
    public TransferEnd.Answered Outcome()
    {
        var first = _replies[0]!.Value.From;
        ImmutableArray<RecipientEnd> ends =
        [
            .. _replies.Select(static reply => reply!.Value).Select(reply =>
                reply.From.Host == first.Host && reply.From.PassesReportsOn == first.PassesReportsOn
                    ? reply.End : reply.End with { OtherHost = (reply.From.Host, reply.From.PassesReportsOn) }),
        ];
        return first with { Recipients = ends };
    }

    private static bool IsFinal((RecipientEnd End, TransferEnd.Answered From)? reply) =>
        reply is { End.Fate: not RecipientFate.Deferred };

    /// <summary>
    /// A server's final reply replaces a deferral. A local error at a backup host (code 0) does not, because the
    /// preferred host may accept the message later. Of two deferrals the first is kept, unless it is less informative.
    /// </summary>
    private static bool Replaces(RecipientEnd later, RecipientEnd? earlier) => earlier is null
        || (later.Reply.Code != 0
            && (later.Fate != RecipientFate.Deferred || earlier.Reply.Code == 0
                || ClientTransaction.IsTooManyRecipients(earlier.Reply.Code, earlier.Reply.Status)));
}
