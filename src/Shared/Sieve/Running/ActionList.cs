using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Sieve.Running;

/// <summary>Collects actions, merges repeated ones (RFC 5228 §2.10.3) and refuses those that conflict.</summary>
internal sealed class ActionList
{
    public SieveLevel Level { get; init; } = SieveLevel.User;

    /// <summary>The <see cref="SieveAction.Persons"/> of the actions that are added next.</summary>
    public ImmutableArray<AccountId> Persons { get; set; } = [];

    public List<SieveAction> Items { get; } = [];

    /// <summary>Whether the implicit keep is still in force (RFC 5228 §2.10.2).</summary>
    public bool KeepsImplicitly { get; private set; } = true;

    public void Add(SieveAction action, bool cancelsKeep)
    {
        KeepsImplicitly &= !cancelsKeep;
        if (Items.Find(earlier => Conflict(earlier, action) || Conflict(action, earlier)) is { } other)
        {
            throw new SieveException(other.GetType() == action.GetType()
                ? $"\"{NameOf(action)}\" may be used only once for a message."
                : $"\"{NameOf(action)}\" cannot be used together with \"{NameOf(other)}\".");
        }

        Merge(action.Level == Level && Persons.IsEmpty ? action : action with { Level = Level, Persons = Persons });
        if (action.EditedHeader is not null && Items.Select(static one => one.EditedHeader).OfType<SieveHeader>()
            .Distinct().Count() > SieveLimits.HeaderVersions)
        {
            throw new SieveException($"The actions use more than {SieveLimits.HeaderVersions} versions of the header.");
        }

        if (Items.Count > SieveLimits.Actions)
        {
            throw new SieveException($"The script takes more than {SieveLimits.Actions} actions.");
        }

        if (action is SieveAction.Redirect && Items.OfType<SieveAction.Redirect>().Count() > SieveLimits.Redirects)
        {
            throw new SieveException($"The script redirects to more than {SieveLimits.Redirects} addresses.");
        }

        if (action is SieveAction.Notify && Items.OfType<SieveAction.Notify>()
            .Sum(static one => one.Target.To.Length + one.Target.Cc.Length) > SieveLimits.NotifiedAddresses)
        {
            throw new SieveException($"The script notifies more than {SieveLimits.NotifiedAddresses} addresses.");
        }
    }

    /// <summary>Adds an action without checks, as is done with the results of separate scripts.</summary>
    public void Merge(SieveAction action)
    {
        var at = Items.FindIndex(earlier => IsRepeated(earlier, action));
        if (at < 0)
        {
            Items.Add(action);
        }
        else if (Items[at] is SieveAction.Store earlier && action is SieveAction.Store later
            && earlier.Level == later.Level)
        {
            // RFC 5232 §3: the last list of flags wins. A user's script does not change the copy of an earlier one.
            Items[at] = later with
            {
                IsKeep = earlier.IsKeep || later.IsKeep,
                Creates = earlier.Creates || later.Creates,
            };
        }
    }

    /// <summary>RFC 5429 §2.4, RFC 5230 §4.7.</summary>
    private static bool Conflict(SieveAction one, SieveAction other) => (one, other)
        is (SieveAction.Reject, not (SieveAction.Discard or SieveAction.Notify))
        or (SieveAction.Vacation, SieveAction.Vacation);

    public static bool IsRepeated(SieveAction one, SieveAction other) => (one, other) switch
    {
        (SieveAction.Store left, SieveAction.Store right) => FolderName.Equals(left.Folder, right.Folder)
            && string.Equals(left.SpecialUse, right.SpecialUse, StringComparison.OrdinalIgnoreCase),
        (SieveAction.Redirect left, SieveAction.Redirect right) =>
            left.Address.Equals(right.Address, StringComparison.OrdinalIgnoreCase),
        (SieveAction.Notify left, SieveAction.Notify right) => right.Target.To.Concat(right.Target.Cc)
            .All(address => left.Target.To.Concat(left.Target.Cc).Contains(address, StringComparer.OrdinalIgnoreCase)),
        _ => one.GetType() == other.GetType(),
    };

    private static string NameOf(SieveAction action) => action switch
    {
        SieveAction.Store store => store.IsKeep ? "keep" : "fileinto",
        SieveAction.Reject reject => reject.IsExtended ? "ereject" : "reject",
        SieveAction.Redirect => "redirect",
        _ => "vacation",
    };
}
