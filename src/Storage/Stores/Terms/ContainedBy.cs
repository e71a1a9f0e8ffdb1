namespace MailCluster.Storage.Stores.Terms;

/// <summary>
/// The values of the column "contained". Unlike those of a Party, they are ordered by rank: a party can release an
/// account up to its own value.
/// </summary>
internal enum ContainedBy
{
    Nobody = 0,
    Tenant = 1,
    Host = 2,
}
