using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Timing;
using MailCluster.Intake.Inspection;
using MailCluster.Intake.JunkControl;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake;

/// <summary>Step 1 of accepting mail: finds where an address leads, and whether the client may write to it.</summary>
internal sealed class RecipientResolver(
    RecipientRoutes routes, MailboxQuotas quotas, SendingPolicy sending, IncomingPolicy policy, FeedbackEdge feedback,
    LockedBacklog locked, ILogger<MailIntake> log)
{
    /// <param name="octets">The size of the message; 0 if it is not known yet.</param>
    public async ValueTask<RecipientVerdict> ResolveAsync(
        IntakeClient client, SaslIdentity? user, string helo, SmtpPath from, SmtpPath to, long octets)
    {
        try
        {
            client.Sending = user is null ? null : client.Sending ?? new(sending);
            if (user is not null)
            {
                await client.Sending!.BeginAsync(user);
            }
            else if (feedback.Reader is { } reader && await reader.ResolveAsync(to) is { } reportAddress)
            {
                return reportAddress;
            }

            var verdict = await RouteAsync(client.PartyOf(user), from, to, octets);
            if (verdict is RecipientVerdict.Unknown && feedback.Reader is { } reports
                && await reports.ResolveAsync(to) is not null)
            {
                // The mail of a user is never read as a report.
                verdict = await RouteAsync(client.PartyOf(user), from, ReportInspector.PostmasterOf(to), octets);
            }

            if (verdict is not RecipientVerdict.Local local)
            {
                return verdict;
            }

            var (isUntrusted, neighbour) = (user is null && !client.IsHost, default(TenantId?));
            if (user is not null && !client.IsHost
                && await routes.Border.IsCrossedAsync(user.Tenant, to, local.Expansion))
            {
                (neighbour, client.Sending!.ChangesTenant) = (user.Tenant, true);
            }

            if (!await policy.ConcernsAsync(to, local, isUntrusted, neighbour))
            {
                return verdict;
            }

            using var wait = CommandWaits.Begin(WaitKind.Filter);
            return await policy.Recipients.CheckAsync(new(
                client.Checks ??= new(client.Endpoint.Address), helo, from, to, local, isUntrusted, neighbour));
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return new RecipientVerdict.Unavailable();
        }
    }

    /// <summary>Applies only the directory and the quota, as for a recipient that a milter adds.</summary>
    public async ValueTask<RecipientVerdict> RouteAsync(SendingParty party, SmtpPath from, SmtpPath to, long octets)
    {
        var verdict = await routes.ResolveAsync(to, from, party, CancellationToken.None);
        return verdict is not RecipientVerdict.Local local ? verdict
            : !locked.HasRoom(local) ? new RecipientVerdict.OverQuota(IsPermanent: false)
            : local.Mailboxes.IsEmpty ? local : await quotas.CheckAsync(local, octets, CancellationToken.None);
    }
}
