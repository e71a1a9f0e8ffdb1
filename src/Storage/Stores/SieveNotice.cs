using System.Globalization;
using MailCluster.Actors.Sieve;
using MailCluster.Shared.Sieve;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Announces a change of scripts as the change of a domain that cannot exist (RFC 6761 §6.4), so that no node drops
/// its cached users for it.
/// </summary>
internal static class SieveNotice
{
    public static ChangeNotice Of(SieveOwner owner) =>
        new(FormattableString.Invariant($"{owner.Id}.{(int)owner.Level}.sieve.invalid"));

    /// <summary>Returns null if the notice is about something else.</summary>
    public static SieveOwner? Parse(string domain) => domain.Split('.') is [var id, [var level], "sieve", "invalid"]
        && long.TryParse(id, CultureInfo.InvariantCulture, out var number)
        ? new SieveOwner((SieveLevel)(level - '0'), number) : null;
}
