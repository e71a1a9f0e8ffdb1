namespace MailCluster.Integration.MailModel;

/// <summary>Checks where each copy, reply and bounce went, and under which names.</summary>
internal sealed class OriginRules(ModelHost host, ModelResult result, ModelMessage message)
    : MessageRules(host, result, message)
{
    protected override void Apply() => Array.ForEach(Seen, CheckMail);

    private static bool IsSrs(string address) => address.StartsWith("SRS", StringComparison.OrdinalIgnoreCase);

    private void CheckMail(SeenMail mail)
    {
        if (ModelRoutes.Unquote(mail.Recipient) is not { } recipient)
        {
            Require(false, "I12: a recipient is written as RFC 5321 says", mail);
            return;
        }

        if (Message.SrsOwner is not null)
        {
            Require(Message.Sender.Length == 0, "I13: an SRS address relays only bounces", mail);
        }

        if (mail is { Sender: not null, IsLate: false })
        {
            CheckSuspensions(mail);
        }

        if (!mail.IsCopyOf(Message))
        {
            CheckGenerated(mail);
            return;
        }

        Destination[] ways = [.. Reach.Where(found => found.Address == recipient)];
        if (ways.Length == 0 && mail is { Sender: null, IsInInbox: false }
            && Reach.Any(way => way.Keeper?.Address == recipient && MayBeSetAside(way)))
        {
            // The user who forwards keeps what cannot be passed on.
            return;
        }

        Require(ways.Length > 0, "I9: a copy goes only where its recipients lead", mail);
        Require(!mail.Mentions(ModelMessage.ForgedResult), "I12: results in our name are removed", mail);
        if (mail.Sender is null)
        {
            CheckStoredCopy(mail, ways);
        }
        else if (ways.Length > 0)
        {
            CheckSentCopy(mail, mail.Sender, ways);
        }
    }

    private void CheckSuspensions(SeenMail mail)
    {
        Require(
            !Host.Users.Any(user => Message.FindsSuspended(user) && mail.IsCausedBy(user)),
            "I13: the settings of a suspended user send nothing", mail);
        Require(
            !Message.IsSecondRound || !Host.Tenants.Any(tenant => tenant.WillBeSuspended
                && (mail.Recipient == tenant.FarAddress || mail.Recipient == tenant.Archive
                    || (Message.SrsOwner is not null
                        && Host.TenantOfDomain(ModelRoutes.DomainOf(Message.Recipients[0])) == tenant))),
            "I13: a suspended tenant forwards nothing", mail);
    }

    private void CheckSentCopy(SeenMail mail, string sender, Destination[] ways)
    {
        if (IsSrs(sender))
        {
            Require(
                ways.Any(way => way.Forwarders.Contains(Host.TenantOfDomain(ModelRoutes.DomainOf(sender))!)),
                "I12: a rewritten sender is in a domain of the forwarding tenant", mail);
        }
        else
        {
            bool MayKeep(Destination way) => sender.Length == 0 || (way.Forwarders.IsEmpty
                ? IsProved(sender) || (way.IsRelayed && Message.User is null)
                : way.IsRelayed
                    || (Message.User is { } user && way.Forwarders.Contains(user.Tenant) && IsProved(sender)));
            Require(sender == Message.Sender && ways.Any(MayKeep), "I12: forwarding rewrites the sender", mail);
        }

        Require(mail.From == Message.From, "I12: forwarding keeps From", mail);
        foreach (string signer in mail.Signers)
        {
            Require(
                signer == ModelRoutes.DomainOf(Message.From) ? IsProved(Message.From)
                    : ways.Any(way => way.Forwarders.Contains(Host.TenantOfDomain(signer)!))
                        || (signer == ModelRoutes.DomainOf(Message.Sender) && IsProved(Message.Sender)),
                "I12: a domain signs only for a proved name, or as the forwarder", mail);
        }

        if (Message.User is { } author && Message.From == author.Address && ways.All(way => way.Forwarders.IsEmpty))
        {
            Require(mail.Signers.Contains(author.Tenant.Domain), "I12: a user's own mail is signed", mail);
        }
    }

    private void CheckStoredCopy(SeenMail mail, Destination[] ways)
    {
        ModelUser owner = Host.Users.First(user => user.Address == mail.Recipient);
        if (Message.User is { } author && author.Tenant != owner.Tenant)
        {
            Require(
                IsProved(Message.From)
                    && (IsProved(Message.Sender) || ways.Any(way => !way.Forwarders.IsEmpty)),
                "I12: mail changes tenant only under a name of its sender", mail);
            Require(
                !mail.IsInInbox || (owner.Blocks != Message.From && owner.Blocks != Message.Sender),
                "I12: sender lists apply between tenants", mail);
        }

        Require(
            mail.Fields("Delivered-To").FirstOrDefault() == owner.Address,
            "I14: Delivered-To names the mailbox", mail);
        if (Message.SrsOwner is null && !ways.Any(way => way.IsRedirected))
        {
            Require(
                mail.Fields("X-Original-To").ToArray() is [var original] && Message.Accepted.Any(to =>
                    ModelRoutes.Unquote(to) == ModelRoutes.Unquote(original)
                    && Routes.Expand(to).Any(found => found.Keeper == owner)),
                "I14: X-Original-To names this copy's envelope recipient, and no other", mail);
        }
    }

    private void CheckGenerated(SeenMail mail)
    {
        Destination[] back = Back;
        if (Message.User is { } submitter && mail.Mentions("message/delivery-status")
            && Host.Users.Any(user => user.WillBeSuspended || user.Tenant.WillBeSuspended))
        {
            // If the sender's address is suspended, the bounce goes to the mailbox of the user who logged in.
            back = [.. back, .. Routes.ReachFrom(submitter)];
        }

        Require(
            back.Any(found => found.Address == mail.Recipient
                || (mail.Sender is null && found.Address == Host.UnknownAddress
                    && found.LastUser?.Address == mail.Recipient))
            || Reach.Concat(back).Any(found =>
                found.Mailbox is { Script: ModelScript.Notify } user && user.FarAddress == mail.Recipient),
            "I9: a reply or bounce goes only to the sender", mail);
        Require(!Message.FailsSpf || mail.Recipient != Message.Sender, "I13: no backscatter", mail);
        Require(mail.Sender is null or "", "I13: generated mail has the null sender", mail);
        if (mail.Fields("In-Reply-To").Any() && !mail.Mentions("message/delivery-status")
            && Array.Find(Host.Users, user => mail.Mentions(user.Text)) is { } author)
        {
            Require(Routes.MayUse(author, mail.From), "I12: a reply has a name of its author", mail);
        }
    }
}
