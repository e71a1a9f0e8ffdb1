using System.Collections.Immutable;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Tracing;

/// <summary>The criteria of a message trace search. Properties that are null are ignored.</summary>
public sealed record TraceFilter
{
    public static readonly TraceFilter All = new();

    // A tenant can have thousands of domains, so they are prepared once instead of being compared with each event.
    private readonly HashSet<string>? _domains;
    private readonly ulong[]? _domainKeys;

    /// <summary>Matches events at or after this time.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Matches events before this time.</summary>
    public DateTimeOffset? Until { get; init; }

    public BodyId? Message { get; init; }

    public TraceKind? Kind { get; init; }

    /// <summary>An address or domain that the sender, recipient, forwarding target or user must match.</summary>
    public string? Address { get; init; }

    /// <summary>
    /// The mailbox of <see cref="Address"/>. Its events also match, even if they used another address.
    /// </summary>
    public MailboxId? Mailbox { get; init; }

    /// <summary>A tenant's domains. The sender, recipient, forwarding target or user must be in one of them.</summary>
    public ImmutableArray<string>? Domains
    {
        get;
        init
        {
            field = value;
            _domains = value?.Select(DomainName.ToAscii).ToHashSet();
            _domainKeys = value?.Select(static domain => TraceKeys.Of(domain)).ToArray();
        }
    }

    /// <summary>A substring that the reason must contain, ignoring case.</summary>
    public string? Reason { get; init; }

    /// <summary>
    /// A Message-ID header as <see cref="MessageIdText"/> returns it. Only index entries carry it, so a search first
    /// resolves it to <see cref="Messages"/>.
    /// </summary>
    internal string? MessageId { get; init; }

    /// <summary>The event must belong to one of these messages.</summary>
    internal ImmutableArray<BodyId>? Messages { get; init; }

    /// <summary>An address or domain that the envelope sender must match.</summary>
    internal string? Sender { get; init; }

    /// <summary>An address or domain that the recipient or the forwarding target must match.</summary>
    internal string? Recipient { get; init; }

    /// <summary>The mailbox of <see cref="Recipient"/>, which also gets mail through aliases.</summary>
    internal MailboxId? RecipientMailbox { get; init; }

    /// <summary>Leaves out logins, and everything that happens to a message after its delivery.</summary>
    internal bool IsDeliveryOnly { get; init; }

    /// <summary>Checks a block's Bloom filter. Returns false if no event in the block can match.</summary>
    public bool MayTakeOf(TraceKeys keys) =>
        (Message is not { } message || keys.MayHave(TraceKeys.Of(message)))
        && (MessageId is null || keys.MayHave(TraceKeys.Of(MessageId)))
        && (Messages is not { } messages || messages.Any(one => keys.MayHave(TraceKeys.Of(one))))
        && (Address is null || keys.MayHave(TraceKeys.Of(Address))
            || (Mailbox is { } mailbox && keys.MayHave(TraceKeys.Of(mailbox))))
        && (Sender is null || keys.MayHave(TraceKeys.Of(Sender)))
        && (Recipient is null || keys.MayHave(TraceKeys.Of(Recipient))
            || (RecipientMailbox is { } reached && keys.MayHave(TraceKeys.Of(reached))))
        && (_domainKeys is null || Array.Exists(_domainKeys, keys.MayHave));

    /// <summary>Checks the criteria that can be tested without decoding the event's strings.</summary>
    internal bool MayTake(long time, TraceKind kind, BodyId message) =>
        (Kind is null ? kind != TraceKind.MessageId : Kind == kind) && (Message is null || Message == message)
        && (Messages is not { } messages || messages.AsSpan().Contains(message))
        && (Since is not { } since || time >= since.ToUnixTimeMilliseconds())
        && (Until is not { } until || time < until.ToUnixTimeMilliseconds());

    public bool Takes(in TraceEvent what) =>
        (Address is null || (Mailbox is { } mailbox && mailbox == what.Mailbox) || Names(what, Address))
        && (Sender is null || Is(what.Sender, Sender))
        && (Recipient is null || RecipientMailbox == what.Mailbox || Is(what.Recipient, Recipient)
            || Is(TraceForwarding.TargetOf(what), Recipient))
        && (!IsDeliveryOnly || DeliveryOutcomes.IsDeliveryStep(what))
        && (_domains is null || IsOwn(what.Recipient) || IsOwn(what.Sender) || IsOwn(what.User)
            || IsOwn(TraceForwarding.TargetOf(what)))
        && (MessageId is null || MessageId.Equals(what.Reason, StringComparison.OrdinalIgnoreCase))
        && (Reason is null || what.Reason.Contains(Reason, StringComparison.OrdinalIgnoreCase));

    private static bool Names(in TraceEvent what, string name) =>
        Is(what.Recipient, name) || Is(what.Sender, name) || Is(what.User, name)
        || Is(TraceForwarding.TargetOf(what), name);

    private bool IsOwn(string address) =>
        address.Length > 0 && _domains!.Contains(DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]));

    /// <param name="name">An address, or the domain of one.</param>
    private static bool Is(string address, string name)
    {
        if (address.Length == 0)
        {
            return false;
        }

        if (!name.Contains('@', StringComparison.Ordinal))
        {
            address = address[(address.LastIndexOf('@') + 1)..];
        }

        return address.Equals(name, StringComparison.OrdinalIgnoreCase)
            || DomainName.FoldAddress(address) == DomainName.FoldAddress(name);
    }
}
