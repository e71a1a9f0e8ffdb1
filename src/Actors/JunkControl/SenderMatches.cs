using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.JunkControl;

/// <summary>The tenant or user that a sender list belongs to.</summary>
/// <param name="Value">The id of the mailbox, or the negated id of the tenant.</param>
internal readonly record struct ListOwner(long Value)
{
    public bool IsTenant => Value < 0;

    public static ListOwner Of(TenantId tenant) => new(-tenant.Value);

    public static ListOwner Of(MailboxId mailbox) => new(mailbox.Value);
}

internal sealed record SenderEntry(ListOwner Owner, string Pattern, bool Allows, DateTimeOffset Added);

/// <summary>An address that a message names as its sender, in MAIL or in From.</summary>
internal sealed class ClaimedSender(string address)
{
    public string Domain { get; } = DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]);

    public ImmutableArray<string> Patterns { get; } = SenderPattern.Matching(address);

    /// <summary>SPF or DKIM has passed for <see cref="Domain"/>. Allow entries count only then.</summary>
    public bool IsVerified { get; set; }
}

/// <summary>The entries of several lists that match the senders of one message.</summary>
internal sealed class SenderMatches(ImmutableArray<SenderEntry> entries)
{
    public static readonly SenderMatches None = new([]);

    private readonly Dictionary<(ListOwner, string), SenderEntry> _entries =
        entries.ToDictionary(static entry => (entry.Owner, entry.Pattern));

    public bool HasAllowEntry => entries.Any(static entry => entry.Allows);

    /// <summary>
    /// Returns the entry that decides about one copy, or null. Within a list, the most specific entry for each sender
    /// counts. Among those, a block wins over an allow, and the tenant's block over the user's.
    /// </summary>
    public SenderEntry? Decide(TenantId? tenant, MailboxId? mailbox, params ReadOnlySpan<ClaimedSender> senders)
    {
        SenderEntry? allowed = null, blocked = null;
        foreach (var sender in senders)
        {
            var ofTenant = tenant is { } id ? Find(ListOwner.Of(id), sender) : null;
            var ofUser = mailbox is { } user ? Find(ListOwner.Of(user), sender) : null;
            if (ofTenant is { Allows: false })
            {
                return ofTenant;
            }

            blocked ??= ofUser is { Allows: false } ? ofUser : null;
            allowed ??= ofUser ?? ofTenant;
        }

        return blocked ?? allowed;
    }

    private SenderEntry? Find(ListOwner owner, ClaimedSender sender) => sender.Patterns
        .Select(pattern => _entries.GetValueOrDefault((owner, pattern)))
        .FirstOrDefault(entry => entry is not null && (!entry.Allows || sender.IsVerified));
}
