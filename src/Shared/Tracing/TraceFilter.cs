using System.Collections.Immutable;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Tracing;

/// <summary>Which events are asked for; what is null is not asked.</summary>
public sealed record TraceFilter
{
    public static readonly TraceFilter All = new();

    /// <summary>From then on.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Before then.</summary>
    public DateTimeOffset? Until { get; init; }

    public BodyId? Message { get; init; }

    public TraceKind? Kind { get; init; }

    /// <summary>Sender, recipient, forwarding target or user; with an @ or a domain alone.</summary>
    public string? Address { get; init; }

    /// <summary>Of <see cref="Address"/>: what happened in it counts too, whatever the address was then.</summary>
    public MailboxId? Mailbox { get; init; }

    /// <summary>A tenant's: one of them has to be the sender's, the recipient's or the user's.</summary>
    public ImmutableArray<string>? Domains { get; init; }

    /// <summary>A part of the reason, letters compared without case.</summary>
    public string? Reason { get; init; }

    /// <summary>
    /// A Message-ID header as <see cref="MessageIdText"/> returns it. Only index entries carry it, so a search first
    /// resolves it to <see cref="Messages"/>.
    /// </summary>
    internal string? MessageId { get; init; }

    /// <summary>The event must belong to one of these messages.</summary>
    internal ImmutableArray<BodyId>? Messages { get; init; }

    /// <summary>False: no event of the block is taken.</summary>
    public bool MayTakeOf(TraceKeys keys) =>
        (Message is not { } message || keys.MayHave(TraceKeys.Of(message)))
        && (MessageId is null || keys.MayHave(TraceKeys.Of(MessageId)))
        && (Messages is not { } messages || messages.Any(one => keys.MayHave(TraceKeys.Of(one))))
        && (Address is null || keys.MayHave(TraceKeys.Of(Address))
            || (Mailbox is { } mailbox && keys.MayHave(TraceKeys.Of(mailbox))))
        && (Domains is not { } domains || domains.Any(domain => keys.MayHave(TraceKeys.Of(domain))));

    /// <summary>By what costs nothing to look at.</summary>
    internal bool MayTake(long time, TraceKind kind, BodyId message) =>
        (Kind is null ? kind != TraceKind.MessageId : Kind == kind) && (Message is null || Message == message)
        && (Messages is not { } messages || messages.AsSpan().Contains(message))
        && (Since is not { } since || time >= since.ToUnixTimeMilliseconds())
        && (Until is not { } until || time < until.ToUnixTimeMilliseconds());

    public bool Takes(in TraceEvent what) =>
        (Address is null || (Mailbox is { } mailbox && mailbox == what.Mailbox) || Names(what, Address))
        && (Domains is not { } domains || IsOf(what, domains))
        && (MessageId is null || MessageId.Equals(what.Reason, StringComparison.OrdinalIgnoreCase))
        && (Reason is null || what.Reason.Contains(Reason, StringComparison.OrdinalIgnoreCase));

    private static bool Names(in TraceEvent what, string name) =>
        Is(what.Recipient, name) || Is(what.Sender, name) || Is(what.User, name)
        || Is(TraceForwarding.TargetOf(what), name);

    private static bool IsOf(in TraceEvent what, ImmutableArray<string> domains)
    {
        foreach (var domain in domains)
        {
            if (Names(what, domain))
            {
                return true;
            }
        }

        return false;
    }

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
