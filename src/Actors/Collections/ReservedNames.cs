using System.Globalization;
using MailCluster.Shared;

namespace MailCluster.Actors.Collections;

/// <summary>
/// The names under which a home shows the collections of others. A user's own collection cannot get one of them.
/// </summary>
internal static class ReservedNames
{
    public const string TenantBook = "tenant~directory";

    private const string SharedPrefix = "shared~";

    public static bool Contains(string name) => name == TenantBook || ParseShared(name) is not null;

    /// <summary>The name consists of ids, so it outlasts a rename of the owner or the collection.</summary>
    public static string OfShared(MailboxId owner, long collection) =>
        string.Create(CultureInfo.InvariantCulture, $"{SharedPrefix}{owner.Value}~{collection}");

    public static (MailboxId Owner, long Collection)? ParseShared(string name) =>
        name.StartsWith(SharedPrefix, StringComparison.Ordinal) && name.Split('~', 4) is [_, var first, var second]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var owner)
        && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var collection)
        && name == OfShared(new(owner), collection)
            ? (new MailboxId(owner), collection) : null;
}
