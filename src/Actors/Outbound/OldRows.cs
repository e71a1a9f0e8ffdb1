using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Supplies the origin of spool rows that version 0.6.0 has written, which stored only the user who submitted them.
/// All methods throw <see cref="StoreUnavailableException"/>.
/// </summary>
internal static class OldRows
{
    /// <summary>Returns the row's origin. Nothing is known about the From field of an old row.</summary>
    public static async ValueTask<MailOrigin> OriginOfAsync(this AccountDirectory directory, SpoolRow row)
    {
        if (row.Envelope.Origin is { } stored)
        {
            return stored;
        }

        if (row.Envelope.AuthenticatedUser is not { } login
            || await directory.FindLoginAsync(login, CancellationToken.None) is not { } account)
        {
            return MailOrigin.Unchecked;
        }

        var user = new SaslIdentity(account.Id, account.Tenant, login);
        var isOwn = await directory.IsOwnAsync(SmtpAddress.Read(row.Envelope.Sender), user, CancellationToken.None);
        return MailOrigin.Of(user, isOwn ? AddressProof.Login : AddressProof.None, AddressProof.None);
    }

    /// <summary>
    /// Returns the terms on which a remote row leaves. They are null for an old row that was not forwarded, because
    /// version 0.6.0 has checked its addresses. It leaves as it would have then.
    /// </summary>
    public static async ValueTask<Clearance?> ClearanceOfAsync(this AccountDirectory directory, SpoolRow row)
    {
        var remote = row.Remote!;
        if (remote.Clearance is not null || remote.ForwardedBy is null)
        {
            return remote.Clearance;
        }

        // Mail to an SRS address was queued under no tenant.
        var tenant = remote.Queue.Tenant;
        var route = new MailRoute(tenant == default ? RouteKind.Return : RouteKind.Forward, tenant);
        return Clearance.Decide(await directory.OriginOfAsync(row), route, tenant);
    }
}
