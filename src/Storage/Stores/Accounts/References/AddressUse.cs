namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>A place where a feature names an address or a domain, or depends on the domain's tenant.</summary>
/// <param name="Find">Reports what a change concerns. It only reads, and runs outside the change's transaction.</param>
/// <param name="Follow">Adapts the rows in the transaction of a rename or move. Null if they are only named.</param>
internal sealed record AddressUse(
    Func<AddressScan, ReferenceReport, ValueTask> Find, Func<AddressScan, ValueTask>? Follow = null)
{
    /// <summary>The place depends on who is behind the address, and not only on the address's existence.</summary>
    public bool DependsOnRecipient { get; init; }
}
