using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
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
    private static readonly RecipientVerdict NotActive = new RecipientVerdict.Refused(
        new(450, "4.3.5", "The domain is being set up and waits for its proof of ownership, try again later"));

    /// <summary>The client sends such a recipient again in another transaction (RFC 5321 §4.5.3.1.10).</summary>
    private static readonly RecipientVerdict SendSeparately = new RecipientVerdict.Refused(
        new(452, "4.5.3", "Mail for a domain behind this gateway needs a transaction of its own"));

    /// <summary>Answers one RCPT, from the directory, the quotas and the incoming policy.</summary>
    /// <param name="octets">The size of the message; 0 if it is not known yet.</param>
    /// <param name="isFirst">True if the transaction has no accepted recipient yet.</param>
    public async ValueTask<RecipientVerdict> ResolveAsync(
        IntakeClient client, SaslIdentity? user, string helo, SmtpPath from, SmtpPath to, long octets, bool isFirst)
    {
        try
        {
            if (isFirst)
            {
                client.IsGateway = false;
                client.IsSharedRelay = client.IsListed && routes.Directory.Router is { } router
                    && await router.IsAnyGatewayAsync(client.Endpoint.Address);
            }

            // This also reads the domain, so that its gateway needs no further round trip.
            var verdict = await DecideAsync(client, user, helo, from, to, octets);
            var mayBeGateway = client.IsListed || (user is null && verdict is RecipientVerdict.Local);
            if (!mayBeGateway || verdict is RecipientVerdict.Unavailable
                || await routes.Directory.IsGatewayAsync(client.Endpoint.Address, to) == client.IsGateway)
            {
                return verdict;
            }

            // A message has one origin. That of a user does not depend on the recipients.
            if (!isFirst && user is null)
            {
                return SendSeparately;
            }

            var hadRelayRights = client.IsInRelayFrom;
            client.IsGateway = true;
            if (!hadRelayRights)
            {
                return verdict;
            }

            return await DecideAsync(client, user, helo, from, to, octets);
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
        if (verdict is not RecipientVerdict.Local local)
        {
            return verdict;
        }

        // The mail of a locked tenant waits in the queue, which has a limit of its own.
        if (!locked.HasRoom(local))
        {
            return new RecipientVerdict.OverQuota(IsPermanent: false);
        }

        if (local.Mailboxes.IsEmpty)
        {
            return local;
        }

        return await quotas.CheckAsync(local, octets, CancellationToken.None);
    }

    private async ValueTask<RecipientVerdict> DecideAsync(
        IntakeClient client, SaslIdentity? user, string helo, SmtpPath from, SmtpPath to, long octets)
    {
        if (user is not null)
        {
            client.Sending ??= new(sending);
            await client.Sending.BeginAsync(user);
        }
        else
        {
            client.Sending = null;

            // We read the reports that other servers send to our report addresses. Those need no mailbox.
            if (feedback.Reader is { } reader && await reader.ResolveAsync(to) is { } reportAddress)
            {
                return reportAddress;
            }
        }

        var verdict = await RouteAsync(client.PartyOf(user), from, to, octets);
        if (verdict is RecipientVerdict.Unknown && feedback.Reader is { } reports
            && await reports.ResolveAsync(to) is not null)
        {
            // The mail of a user is never read as a report, so the postmaster gets it.
            verdict = await RouteAsync(client.PartyOf(user), from, ReportInspector.PostmasterOf(to), octets);
        }

        if (verdict is RecipientVerdict.NotLocal && await routes.Directory.AwaitsProofAsync(to.Domain!))
        {
            return NotActive;
        }

        // Local means that the address is accepted. Its copies may also go to remote servers.
        if (verdict is not RecipientVerdict.Local local)
        {
            return verdict;
        }

        // This is the user's tenant if the recipient is in another one, whose sender lists then apply.
        TenantId? neighbour = null;
        if (user is not null && !client.IsInRelayFrom
            && await routes.Border.IsCrossedAsync(user.Tenant, to, local.Expansion))
        {
            neighbour = user.Tenant;
            client.Sending!.ChangesTenant = true;
        }

        var isUntrusted = user is null && !client.IsInRelayFrom;
        if (isUntrusted && to.Domain is { } name
            && await routes.Directory.FindHostedAsync(name, CancellationToken.None) is { } hosted)
        {
            routes.Directory.Router?.NoteArrival(hosted);
        }

        var needsPolicyChecks = await policy.ConcernsAsync(to, local, isUntrusted, neighbour);
        if (!needsPolicyChecks)
        {
            return verdict;
        }

        using var wait = CommandWaits.Begin(WaitKind.Filter);
        client.Checks ??= new(client.Endpoint.Address);
        var question = new RecipientQuestion(client.Checks, helo, from, to, local, isUntrusted, neighbour);
        return await policy.Recipients.CheckAsync(question);
    }
}
