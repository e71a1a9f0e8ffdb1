using System.Collections.Immutable;
using MailCluster.Actors.Profiles;
using MailCluster.Shared;

namespace MailCluster.Actors.Sending;

/// <summary>Keeps the send-as grants of users in the <see cref="ProfileCache"/>.</summary>
internal sealed class SendAsGrants(ISendingStore store, MailProfiles profiles)
{
    private const int BytesPerGrant = 128;

    private readonly ProfileTable<AccountId, OfUser> _grants = new(profiles.Cache, "send-as grants")
    {
        Read = async (user, cancellationToken) =>
        {
            var profile = await profiles.FindAsync(user.Mailbox);
            return new(profile, await store.ListGrantsAsync(user, cancellationToken));
        },
        DependsOn = static (user, own) =>
        [
            .. AccountProfile.DependenciesOf(user.Mailbox, own.Profile),
            .. own.Grants.SelectMany(static grant => Dependency.OfReference(grant.Address)),
        ],
        SizeOf = static (_, own) => new(BytesPerGrant * own.Grants.Length),
    };

    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<ImmutableArray<SendAsGrant>> ListAsync(AccountId user, CancellationToken cancellationToken)
    {
        if (await profiles.FindAsync(user.Mailbox) is not { HasSendAsGrants: true })
        {
            return [];
        }

        return (await _grants.GetAsync(user, cancellationToken)).Grants;
    }

    private sealed record OfUser(AccountProfile? Profile, ImmutableArray<SendAsGrant> Grants);
}
