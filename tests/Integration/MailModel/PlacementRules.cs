namespace MailCluster.Integration.MailModel;

/// <summary>Forbids copies that are doubled, or that are delayed or set aside without a reason.</summary>
internal sealed class PlacementRules(ModelHost host, ModelResult result, ModelMessage message)
    : MessageRules(host, result, message)
{
    protected override void Apply()
    {
        foreach (var copies in Seen.Where(mail => mail.IsCopyOf(Message))
            .GroupBy(mail => ModelRoutes.Plain(mail.Recipient)))
        {
            CheckCopies(copies.Key, [.. copies]);
        }

        int failures = Reach.Count(way => MayFail(way) || (way.Keeper is { Script: ModelScript.Reject } user
            && (way.Mailbox == user || IsReleased(user.Address))));
        foreach ((string to, int bounces) in Seen.Where(mail => mail.IsBounce).CountBy(mail => mail.Recipient))
        {
            int ways = Back.Where(way => way.Address == to || way.Keeper?.Address == to)
                .DistinctBy(way => way.ToString()).Count();
            Require(bounces <= failures * Math.Max(1, ways), "I14: only a failed copy is bounced, and once", to);
        }

        foreach (SeenMail mail in Seen.Where(mail => mail.IsLate))
        {
            IEnumerable<Destination> ways = mail.IsCopyOf(Message)
                ? Reach.Where(way => way.Address == ModelRoutes.Plain(mail.Recipient)) : Reach.Concat(Back);
            Require(ways.Any(MayWait), "I13: mail waits only above a limit or for a suspension", mail);
        }

        foreach (QueueEntry entry in Result.Queued.Where(entry => entry.Message == Message.Id))
        {
            Require(WaysTo(entry.Recipient).Any(MayBeSetAside), "I14: only junk stays in the queue", entry);
        }

        foreach (QuarantineEntry entry in Result.Quarantined.Where(entry => entry.Message == Message.Id))
        {
            Require(
                WaysTo(entry.Recipient).Any(way => MayBeSetAside(way)
                    && TenantsOn(way).Any(tenant => tenant.HasQuarantine)),
                "I14: only junk for a tenant with a quarantine is quarantined", entry);
        }

        foreach ((string owner, string text) in Result.Calendars)
        {
            Require(
                !text.Contains(Message.Token, StringComparison.Ordinal) || owner == Message.Organizer?.Address
                    || CopiesAt(owner).Any(mail => mail.IsInInbox),
                "I9: only an invitation that its user keeps changes a calendar", owner);
        }
    }

    private Destination[] WaysTo(string address) =>
        [.. Reach.Where(way => way.Address == ModelRoutes.Plain(address) || way.Keeper?.Address == address)];

    private void CheckCopies(string address, SeenMail[] copies)
    {
        // A redirect is a new message. Otherwise a mailbox gets one copy, and a remote address one from each tenant.
        Destination[] ways = WaysTo(address);
        bool isRemote = copies[0].Sender is not null;
        int allowed = ways.Where(way => way.Address == address || MayBeSetAside(way)).Select(way =>
            way.IsRedirected ? way.ToString() : isRemote ? way.Forwarders.LastOrDefault()?.Domain : null)
            .Distinct().Count();
        Require(copies.Length <= Math.Max(1, allowed), "I14: equal results are merged", address);
        Require(
            isRemote || copies.All(mail => mail.IsInInbox) || ways.Any(MayBeSetAside),
            "I14: only junk is stored outside the inbox", address);
        Require(!ways.All(IsCutOff), "I13: no mail passes a suspended user or tenant", address);
        if (Message.IsJunk && !Result.Released.Exists(entry => entry.Message == Message.Id))
        {
            Require(!isRemote && !copies.Any(mail => mail.IsInInbox), "Junk reaches no inbox or server", address);
            Require(
                Message.Accepted.Any(to => TenantOf(to) is { HasQuarantine: false }),
                "Junk for a tenant with a quarantine reaches no mailbox", address);
        }
    }

    private bool MayWait(Destination way) => IsAboveLimit(way.Keeper ?? Message.User)
        || (Message.Client == ModelClient.Host && Message.FindsSuspended(TenantOf(Message.Sender)));

    /// <summary>Counts all remote mail that the messages from, to or in the name of the user have caused.</summary>
    private bool IsAboveLimit(ModelUser? user) => user?.Tenant.Limit < Result.Messages.Sum(other =>
    {
        Destination[] ways = [.. other.Accepted.Append(other.SrsOwner ?? other.Sender)
            .Where(address => address.Length > 0).SelectMany(new ModelRoutes(Host).Reach)];
        return other.User != user && !ways.Any(way => way.Keeper == user) ? 0
            : Result.Sent.Count(mail => mail.Mentions(other.Token))
                + ways.Count(way => way.Address == Host.UnknownAddress);
    });
}
