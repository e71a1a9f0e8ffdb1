using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>The state of an alias expansion: the targets still to look up and the mailboxes found so far.</summary>
internal sealed class AliasExpansion(int depthMax, int targetsMax)
{
    private readonly Queue<Target> _targets = new();
    private readonly HashSet<AddressName> _followed = [];
    private readonly HashSet<MailboxId> _seen = [];
    private readonly List<MailboxId> _mailboxes = [];
    private readonly HashSet<string> _seenElsewhere = [];
    private readonly List<Target> _elsewhere = [];
    private int _count;

    /// <summary>The local mailboxes, in the order found and without duplicates.</summary>
    public IReadOnlyList<MailboxId> Mailboxes => _mailboxes;

    /// <summary>The remote addresses, in the order found and without duplicates.</summary>
    public IReadOnlyList<Target> Elsewhere => _elsewhere;

    public bool MetSuspended { get; set; }

    /// <summary>A target in one of our domains does not exist.</summary>
    public bool MetAbsent { get; private set; }

    /// <summary>
    /// True if the alias is nested too deeply or has too many targets. The result is then incomplete and must not be
    /// used.
    /// </summary>
    public bool LimitExceeded { get; private set; }

    public bool TryNext(out Target target)
    {
        target = default;
        return !LimitExceeded && _targets.TryDequeue(out target);
    }

    /// <param name="depth">The number of aliases between the recipient and this alias.</param>
    /// <param name="owner">The mailbox of the last user whose forwarding led to this alias, or null.</param>
    public void Follow(AddressName name, AliasRecord alias, int depth, MailboxId? owner)
    {
        if (!_followed.Add(name))
        {
            return;
        }

        if (depth >= depthMax)
        {
            LimitExceeded = true;
            return;
        }

        foreach (var address in alias.Targets)
        {
            if (++_count > targetsMax)
            {
                LimitExceeded = true;
                return;
            }

            if (AddressName.TryParse(address, out var target))
            {
                // Remote servers may treat local parts as case-sensitive (RFC 5321 §2.4), so keep the spelling.
                var isSameName = target.LocalPart == AliasRecord.CatchAll;
                target = isSameName ? target with { LocalPart = name.LocalPart } : target;
                _targets.Enqueue(new Target(
                    target, isSameName ? target.ToString() : address, depth + 1, target == name, owner));
            }
        }
    }

    /// <summary>Adds the account's mailbox. Returns false if the account is missing or suspended.</summary>
    public bool Add(AccountRecord? account)
    {
        if (account is null || account.Suspended)
        {
            MetSuspended |= account is not null;
            MetAbsent |= account is null;
            return false;
        }

        if (_seen.Add(account.Id.Mailbox))
        {
            _mailboxes.Add(account.Id.Mailbox);
        }

        return true;
    }

    public void AddElsewhere(in Target target)
    {
        if (_seenElsewhere.Add(target.Address))
        {
            _elsewhere.Add(target);
        }
    }

    /// <param name="Address">The target as written in the alias.</param>
    /// <param name="IsItself">True if the alias lists itself, which means the user of that name.</param>
    /// <param name="Owner">
    /// The mailbox of the last user whose forwarding led to this target, or null if there is none.
    /// </param>
    public readonly record struct Target(AddressName Name, string Address, int Depth, bool IsItself, MailboxId? Owner)
    {
        public bool IsForRelayDomain { get; init; }
    }
}
