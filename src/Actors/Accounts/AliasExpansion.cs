using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>One expansion in progress: what is to be looked up still, and the mailboxes found.</summary>
internal sealed class AliasExpansion(int depthMax, int targetsMax)
{
    private readonly Queue<Target> _targets = new();
    private readonly HashSet<AddressName> _followed = [];
    private readonly HashSet<MailboxId> _seen = [];
    private readonly List<MailboxId> _mailboxes = [];
    private readonly HashSet<string> _seenElsewhere = [];
    private readonly List<Target> _elsewhere = [];
    private int _count;

    /// <summary>The alias's mailboxes in the order found, each once.</summary>
    public IReadOnlyList<MailboxId> Mailboxes => _mailboxes;

    /// <summary>Addresses at other hosts, in the order in which they were found, each once.</summary>
    public IReadOnlyList<Target> Elsewhere => _elsewhere;

    public bool MetSuspended { get; set; }

    /// <summary>A target in one of our domains does not exist.</summary>
    public bool MetAbsent { get; private set; }

    /// <summary>Too deep or too many: what was found is not all, so it must not be used.</summary>
    public bool LimitExceeded { get; private set; }

    public bool TryNext(out Target target)
    {
        target = default;
        return !LimitExceeded && _targets.TryDequeue(out target);
    }

    /// <param name="depth">Aliases between the recipient and this one.</param>
    /// <param name="owner">As in <see cref="Target"/>.</param>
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
                // Other hosts may tell Alice from alice (RFC 5321 §2.4): their names stay as they were written.
                var isSameName = target.LocalPart == AliasRecord.CatchAll;
                target = isSameName ? target with { LocalPart = name.LocalPart } : target;
                _targets.Enqueue(new Target(
                    target, isSameName ? target.ToString() : address, depth + 1, target == name, owner));
            }
        }
    }

    /// <summary>False when there is nobody to deliver to.</summary>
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
    /// <param name="IsItself">The alias names itself: the user of that name is meant.</param>
    /// <param name="Owner">Mailbox of the last user on the way whose address is an alias; null: there is none.</param>
    public readonly record struct Target(AddressName Name, string Address, int Depth, bool IsItself, MailboxId? Owner);
}
