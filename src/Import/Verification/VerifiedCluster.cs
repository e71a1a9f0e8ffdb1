using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;

namespace MailCluster.Import.Verification;

/// <summary>Another MailCluster. It is read through its API, and not from the export that the passes use.</summary>
internal sealed class VerifiedCluster(AdminClient client, AdminClient source, TimeProvider time) : IVerifiedSource
{
    public IInventoryReader Open(string address) => new NodeInventory(source, address, time) { IsMailOnly = true };

    public async Task<List<Difference>> CompareSettingsAsync(string address, CancellationToken cancel) =>
        (await MoveCommand.GetAsync(client, address, cancel)).State is not MoveNames.None and var state
            && (await MoveCommand.GetAsync(source, address, cancel)).State == state
            ? throw new SourceFault($"The user's state is {state} on both sides. Check the URL of --cluster.")
            : await new ClusterComparison(client, source).OfUserAsync(address, cancel);

    public async Task<List<Difference>> CompareUsersAsync(MoveScope scope, CancellationToken cancel)
    {
        if (scope.Tenant is { } tenant)
        {
            return await new ClusterComparison(client, source).OfTenantAsync(tenant, cancel);
        }

        List<Difference> found = [];
        foreach (var domain in scope.Domains)
        {
            var users = await source.ListAsync(
                $"domains/{AdminClient.Escape(domain)}/users", UserJson.Default.PageUserView, cancel);
            found.AddRange(scope.FindMissing(
                users.Where(MoveSelection.IsIncluded).Select(static user => user.Address), "The old cluster has it"));
            found.AddRange(await new ClusterComparison(client, source).OfDomainAsync(domain, cancel));
        }

        return found;
    }
}
