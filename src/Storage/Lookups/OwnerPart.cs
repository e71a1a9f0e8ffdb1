using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Lookups;

/// <summary>
/// Reads whether accounts or their tenants use a feature. It adds no statement while nobody on the host does.
/// </summary>
/// <param name="any">As in <see cref="OwnerQuery"/>.</param>
/// <param name="filter">A query for <see cref="AccountBatch.ForEachAccount"/> that lists owners.</param>
/// <param name="ownersOf">Returns the owners that the query checks for an account and its tenant.</param>
internal sealed class OwnerPart(OwnerCache cache, string any, string filter, Func<long, long, long[]> ownersOf)
    : IAccountPart
{
    private Func<object[]> Values { get; init; } = static () => [];

    public static OwnerPart OfUsers(OwnerCache cache, OwnerQuery query) =>
        new(cache, query.Any, AccountBatch.Bind(query.Filter, "ARRAY[$1]"), static (id, _) => [id]);

    /// <summary>It also checks tenant 0, which is the host.</summary>
    public static OwnerPart OfTenants(OwnerCache cache, OwnerQuery query) =>
        new(cache, query.Any, AccountBatch.Bind(query.Filter, "ARRAY[$2, 0]"), static (_, tenant) => [tenant, 0]);

    public static OwnerPart OfSenderLists(OwnerCache cache) => new(
        cache, OwnerQuery.SenderLists.Any, AccountBatch.Bind(OwnerQuery.SenderLists.Filter, "ARRAY[$1]", "ARRAY[$2]"),
        static (id, tenant) => [id, -tenant]);

    public static OwnerPart OfAutoReplies(OwnerCache cache, TimeProvider time) => new(
        cache, OwnerQuery.AutoReplies.Any, AccountBatch.Bind(OwnerQuery.AutoReplies.Filter, "ARRAY[$1]", "$3"),
        static (id, _) => [id])
    {
        Values = () => [time.GetUtcNow().ToUnixTimeMilliseconds()],
    };

    public bool Lacks(AccountRecord account) =>
        cache.MayBeUsed && !Array.TrueForAll(ownersOf(account.Id.Value, account.Tenant.Value), cache.Knows);

    public Action Join(AccountBatch batch, NameUse use)
    {
        var (version, known) = (cache.Version, cache.CachedIsUsed);
        var first = known is null ? batch.Add(AccountBatch.Separate(SqlQuery.NumbersOrNull(any))) : null;
        var owners = known is null ? AccountBatch.Separate(SqlQuery.Numbers(filter)) : SqlQuery.Numbers(filter);
        var users = known == false ? null : batch.ForEachAccount(owners, Values());
        return () =>
        {
            if (first is not null)
            {
                cache.FillIsUsed(first.Rows is [not null], version);
            }

            foreach (var ((id, tenant), found) in users?.Invoke() ?? [])
            {
                Array.ForEach(ownersOf(id, tenant), owner => cache.Fill(owner, found.Contains(owner), version));
            }
        };
    }
}
