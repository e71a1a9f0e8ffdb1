using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;

namespace MailCluster.Jmap.Mailboxes;

/// <summary>An object that has changed, and whether it existed at each end of a <see cref="ChangeRange"/>.</summary>
internal readonly record struct Change(long Id, bool Was, bool Is);

/// <summary>
/// The changes that a client lacks. An ordinary state is "scope-position". The changes between two positions are paged
/// by id, so an intermediate state (RFC 8620 §5.2) is "scope-since-until-last id".
/// </summary>
internal readonly record struct ChangeRange(long Since, long Until, long After)
{
    /// <summary>Returns null if the state has another scope, or is not between the floor and the present.</summary>
    public static ChangeRange? Parse(string state, MailAccount account, long floor, long now)
    {
        var parts = state.Split('-', 5);
        ChangeRange? range = Array.ConvertAll(parts[1..], account.Positions.Parse) switch
        {
            [var since] => new(since, now, 0),
            [var since, var until, > 0 and var after] => new(since, until, after),
            _ => null,
        };
        return parts[0] == account.Scope && floor <= range?.Since && range?.Since <= range?.Until && range?.Until <= now
            ? range : null;
    }

    /// <param name="changes">Either all changes or more than the maximum, in the order of their ids.</param>
    /// <param name="type">The letter of the ids.</param>
    /// <param name="prefix">The part of the new state before the scope.</param>
    public JsonObject Respond(
        ChangesCall call, List<Change> changes, char type, MailAccount account, string currentState, string prefix = "")
    {
        long[] numbers = changes.Count > call.MaxChanges ? [Since, Until, changes[call.MaxChanges - 1].Id] : [Until];
        var state = $"{prefix}{account.Scope}-{string.Join('-', numbers.Select(account.Positions.Format))}";
        var ids = changes.Take(call.MaxChanges)
            .ToLookup(static one => (one.Was, one.Is), one => Ids.Format(type, one.Id));
        return call.Respond(state, ids[(false, true)], ids[(true, true)], ids[(true, false)], state != currentState);
    }
}
