using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Remote.BlockLists;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Origin;
using MailCluster.Remote.RelayDomains;
using MailCluster.Remote.Smtp;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Intake.JunkControl;

/// <summary>A recipient that the directory has accepted.</summary>
/// <param name="IsUnauthenticated">The client is neither authenticated nor listed in RelayFrom.</param>
/// <param name="Neighbour">The tenant of the user who has logged in, if the recipient is in another one.</param>
internal sealed record RecipientQuestion(
    IncomingClient Client, string Helo, SmtpPath From, SmtpPath To, RecipientVerdict.Local Verdict,
    bool IsUnauthenticated, TenantId? Neighbour);

/// <summary>
/// Decides at RCPT, in this order: blocked senders, DNS lists, greylisting, and the recipient's relay host. The relay
/// host comes last, so that it is not asked on behalf of clients that are refused anyway.
/// </summary>
internal sealed class RecipientChecks(
    AccountDirectory directory, MailProfiles owners, SenderListStore senders, DnsLists lists, Greylist greylist,
    RelayRecipients relays, IDnsLookup dns, SmtpClientOptions host, PolicyMetrics metrics, TimeProvider time)
{
    public static readonly SmtpReply Blocked = new(550, "5.7.1", "Sender is blocked by the recipient");

    private static readonly TimeSpan SpfTimeMax = TimeSpan.FromSeconds(10);

    private static readonly SmtpReply UnknownAtRelay = new(550, "5.1.1", "User unknown at the relay host");

    private static readonly SmtpReply NotVerified =
        new(451, "4.4.1", "Recipient cannot be verified at the relay host, try again later");

    /// <summary>The postmaster must be reachable, above all for those who are blocked (RFC 5321 §4.5.1).</summary>
    public static bool IsPostmaster(SmtpPath path) =>
        path.LocalPart.Equals(AddressName.Postmaster, StringComparison.OrdinalIgnoreCase);

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<RecipientVerdict> CheckAsync(RecipientQuestion asked)
    {
        SmtpReply? refusal = null;
        if (asked.IsUnauthenticated || asked.Neighbour is not null)
        {
            refusal = await CheckSenderAsync(asked);
        }

        refusal ??= await CheckRelayAsync(asked);
        return refusal is null ? asked.Verdict : new RecipientVerdict.Refused(refusal);
    }

    private async ValueTask<SmtpReply?> CheckSenderAsync(RecipientQuestion asked)
    {
        var client = asked.Client;
        var sender = TraceHeaders.AddressOf(asked.From);

        SenderEntry?[] entries;
        if (IsPostmaster(asked.To))
        {
            // The postmaster counts as one copy for which no sender list has an entry.
            entries = [null];
        }
        else
        {
            entries = await FindEntriesAsync(asked, sender);
        }

        if (entries.All(static entry => entry is { Allows: false }))
        {
            metrics.SenderMatched("refused");
            return Blocked;
        }

        var checksClient = asked.IsUnauthenticated && (lists.IsOn || greylist.IsOn);
        if (!checksClient || await directory.TrustsAsync(client.Address, asked.To, asked.Verdict.Expansion))
        {
            return null;
        }

        if (entries.All(static entry => entry is { Allows: true }) && await PassesSpfAsync(asked, sender))
        {
            metrics.SenderMatched("allowed");
            return null;
        }

        client.Score ??= await lists.ScoreAsync(client.Address);
        var score = client.Score;
        if (score.Action is ListAction.Refuse or ListAction.Defer && !IsPostmaster(asked.To))
        {
            return RefuseListed(client, score);
        }

        if (score.Action == ListAction.Trust)
        {
            return null;
        }

        var wait = await greylist.CheckAsync(
            client.Address, asked.Helo, sender, TraceHeaders.AddressOf(asked.To), () => PassesSpfAsync(asked, sender));
        return wait is null ? null : Greylisted(wait.Value);
    }

    private SmtpReply RefuseListed(IncomingClient client, ClientScore score)
    {
        var text = $"Client {client.Address} is listed by {score.BlockLists}";
        if (score.Action == ListAction.Defer)
        {
            metrics.Listed("deferred");
            return new(451, "4.7.1", $"{text} and an allow list does not answer, try again later");
        }

        metrics.Listed("refused");
        return new(550, "5.7.1", score.Explanation.Length > 0 ? $"{text}: {score.Explanation}" : text);
    }

    private static SmtpReply Greylisted(TimeSpan wait)
    {
        var seconds = Math.Ceiling(wait.TotalSeconds);
        var text = string.Create(CultureInfo.InvariantCulture, $"Greylisted, try again in {seconds} seconds");
        return new(450, "4.7.1", text);
    }

    /// <summary>
    /// Returns the entry that decides about each copy. Allow entries are assumed to count, because a DKIM signature may
    /// still prove the sender. The message is judged again after DATA.
    /// </summary>
    private async ValueTask<SenderEntry?[]> FindEntriesAsync(RecipientQuestion asked, string address)
    {
        TenantId? tenant = null;
        if (asked.To.Domain is { } domain)
        {
            tenant = await directory.FindTenantAsync(domain, CancellationToken.None);
        }

        var to = asked.Verdict;
        var sender = new ClaimedSender(address) { IsVerified = true };
        var scope = new ListScope(tenant, to.Expansion, asked.Neighbour);
        var ownersWithLists = await owners.WithListsAsync(scope.OwnersOf(to.Mailboxes, to.Elsewhere));
        var matches = await senders.MatchAsync(ownersWithLists, [sender], CancellationToken.None);
        return
        [
            .. to.Mailboxes.Select(mailbox => scope.Decide(matches, mailbox, sender)),
            .. to.Elsewhere.Select(target => scope.Decide(matches, target, sender)),
        ];
    }

    private async ValueTask<bool> PassesSpfAsync(RecipientQuestion asked, string sender)
    {
        if (asked.Client.Spf is { } known && known.Sender == sender)
        {
            return known.HasPassed;
        }

        using var deadline = new CancellationTokenSource(SpfTimeMax, time);
        var hasPassed = false;
        try
        {
            var question = SpfQuestion.OfMailFrom(asked.Client.Address, sender, asked.Helo, host.HostName);
            var result = await new SpfCheck(dns, time).CheckAsync(question, deadline.Token);
            hasPassed = result.Code == OriginResult.Pass;
        }
        catch (OperationCanceledException)
        {
            // The sender is treated like any other.
        }

        asked.Client.Spf = (sender, hasPassed);
        return hasPassed;
    }

    /// <summary>
    /// Verifies a recipient whose only copy goes to a relay host. Our own users' mail is also accepted while the host
    /// is down, because a bounce would reach its real sender. A moving user is known to exist.
    /// </summary>
    private async ValueTask<SmtpReply?> CheckRelayAsync(RecipientQuestion asked)
    {
        if (asked.Verdict is not { Mailboxes.IsEmpty: true, Elsewhere: [{ IsForRelayDomain: true } target] })
        {
            return null;
        }

        var domain = await directory.FindHostedAsync(target.Queue.Domain, CancellationToken.None);
        if (domain is not { Relay: not null })
        {
            return null;
        }

        var owner = await directory.FindOwnerAsync(target.Address, CancellationToken.None);
        if (owner is { IsAtRelayHost: true })
        {
            return null;
        }

        var probe = await relays.VerifyAsync(domain, target.Address, asked.Helo);
        return probe.State switch
        {
            ProbeResult.Exists => null,
            ProbeResult.Unknown => UnknownAtRelay,
            _ => asked.IsUnauthenticated ? NotVerified : null,
        };
    }
}
