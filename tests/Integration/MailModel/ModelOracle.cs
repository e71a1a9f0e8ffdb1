namespace MailCluster.Integration.MailModel;

/// <param name="Rule">The invariant and the part of it that is broken.</param>
internal sealed record Violation(string Rule, string Detail);

/// <summary>Checks what came of the traffic against I9 and I12 to I14 of docs/architecture.md.</summary>
internal sealed class ModelOracle(ModelHost host, ModelResult result)
{
    private readonly ModelRoutes _routes = new(host);
    private readonly List<Violation> _violations = [];
    private ModelMessage? _message;

    public List<Violation> Check()
    {
        foreach (ModelMessage message in result.Messages)
        {
            _message = message;
            CheckReplies(message);
            Destination[] reach = [.. ReachOf(message)];
            foreach (SeenMail mail in result.Sent.Concat(result.Stored).Where(mail => mail.Mentions(message.Token)))
            {
                CheckMail(message, mail, reach);
            }

            CheckOutcomes(message, reach);
            CheckSentFolders(message);
            foreach (ModelTenant tenant in host.Tenants.Where(tenant => tenant.Vault is not null))
            {
                CheckVault(message, tenant, reach);
            }
        }

        _message = null;
        CheckLimits();
        foreach (SeenMail mail in result.Sent.Concat(result.Stored))
        {
            Require(!mail.Mentions("vault@") && !mail.Mentions("vault-"), "I9: no mail names an archive", mail);
        }

        return _violations;
    }

    private static bool IsSuspended(ModelMessage message, ModelUser user) =>
        message.IsSecondRound && (user.WillBeSuspended || user.Tenant.WillBeSuspended);

    private static bool IsCausedBy(ModelUser user, SeenMail mail) =>
        mail.Recipient == user.FarAddress
        || (mail.Mentions(user.Text) && mail.Recipient.Contains("x.s", StringComparison.Ordinal));

    private static bool IsSrs(string address) => address.StartsWith("SRS", StringComparison.OrdinalIgnoreCase);

    /// <summary>Mail from a blocked sender is junk, which stays in the junk folder of the user who forwards.</summary>
    private static bool IsBlockedForward(ModelMessage message, SeenMail mail, Destination[] reach) =>
        mail is { Sender: null, IsInInbox: false } && reach.Any(found =>
            found is { Mailbox: null, LastUser: { } user } && user.Address == mail.Recipient
            && new[] { message.Sender, message.From }.Any(
                name => name.Replace("+tag@", "@", StringComparison.Ordinal) == user.Blocks));

    private void Require(bool holds, string rule, object? detail)
    {
        if (!holds)
        {
            _violations.Add(new(rule, $"{detail}\n    message: {_message}"));
        }
    }

    private IEnumerable<Destination> ReachOf(ModelMessage message) =>
        message.SrsOwner is { } owner ? _routes.Reach(owner) : message.Accepted.SelectMany(_routes.Reach);

    private bool IsProved(ModelMessage message, string address) =>
        message.Client == ModelClient.Host || (message.User is { } user
            && _routes.MayUse(user, address, asMember: user.SendsAs is { } shared && !IsSuspended(message, shared)));

    private void CheckSentFolders(ModelMessage message)
    {
        string[] expected =
            message is { Accepted.Count: > 0, User: { SendsAs: { } shared } user }
            && user.Tenant.Membership >= ModelMembership.SendsWithCopy && !IsSuspended(message, shared)
            && _routes.Owns(shared, message.From) && !_routes.Owns(user, message.From) ? [shared.Address] : [];
        SeenMail[] copies = [.. result.InSentFolders.Where(mail => mail.Mentions(message.Token))];
        Require(
            copies.Select(mail => mail.Recipient).SequenceEqual(expected),
            "I9: a Sent folder gets one copy of the mail that members send as its mailbox, and nothing else",
            string.Join('\n', copies.AsEnumerable()));
    }

    private void CheckReplies(ModelMessage message)
    {
        Require(!message.Replies.Any(reply => reply[0] == '4'), "No reply is a temporary error", null);
        if (message.User is { } user && IsSuspended(message, user))
        {
            Require(message.Accepted.Count == 0, "I13: a suspended user cannot send", null);
            return;
        }

        foreach (ModelTenant tenant in host.Tenants.Where(tenant => message.Accepted.Contains(tenant.Staff)))
        {
            Require(
                tenant.StaffWriters == "anybody" || (message.User is { } writer && writer.Tenant == tenant
                    && (tenant.StaffWriters == "tenant" || writer == tenant.Users[0])),
                "I12: a restricted group accepts only a login of its writers", tenant.Staff);
        }

        string[] remote = [.. message.Recipients.Where(to => ModelRoutes.DomainOf(to) == host.FarDomain)];
        if (!IsProved(message, message.Sender) || !IsProved(message, message.From))
        {
            Require(!message.Accepted.Intersect(remote).Any(), "I12: only a proved name is relayed", null);
        }
        else if (remote.Length == message.Recipients.Length)
        {
            Require(message.Accepted.Count == remote.Length, "I12: a sender keeps the right to its names", null);
        }
    }

    private void CheckMail(ModelMessage message, SeenMail mail, Destination[] reach)
    {
        if (ModelRoutes.Unquote(mail.Recipient) is not { } recipient)
        {
            Require(false, "I12: a recipient is written as RFC 5321 says", mail);
            return;
        }

        if (message.SrsOwner is not null)
        {
            Require(message.Sender.Length == 0, "I13: an SRS address relays only bounces", mail);
        }

        if (mail.Sender is not null)
        {
            CheckSuspensions(message, mail);
        }

        if (!mail.IsCopyOf(message))
        {
            CheckGenerated(message, mail, reach);
            return;
        }

        Destination[] ways = [.. reach.Where(found => found.Address == recipient)];
        if (ways.Length == 0 && (IsKeptForward(message, mail, reach) || IsBlockedForward(message, mail, reach)))
        {
            return;
        }

        Require(ways.Length > 0, "I9: a copy goes only where its recipients lead", mail);
        Require(!mail.Mentions(ModelMessage.ForgedResult), "I12: results in our name are removed", mail);
        if (mail.Sender is null)
        {
            CheckStoredCopy(message, mail, ways);
        }
        else if (ways.Length > 0)
        {
            CheckSentCopy(message, mail, mail.Sender, ways);
        }
    }

    /// <summary>A forward that can be neither delivered nor bounced is kept in its user's mailbox (I13).</summary>
    private bool IsKeptForward(ModelMessage message, SeenMail mail, Destination[] reach) =>
        mail.Sender is null && (message.FailsSpf || message.Sender.Length == 0 || HasUnreachableSender(message))
        && reach.Any(found => found.Mailbox is null && found.LastUser?.Address == mail.Recipient
            && (found.Address == host.UnknownAddress || message.ForgesDeliveredTo));

    private bool HasUnreachableSender(ModelMessage message) =>
        !_routes.Expand(message.Sender).Any()
        || _routes.Expand(message.Sender).Any(found => found.Mailbox?.Blocks is not null)
        || (message.IsSecondRound && host.TenantOfDomain(ModelRoutes.DomainOf(message.Sender)) is not null
            && host.Users.Any(user => IsSuspended(message, user)));

    private void CheckSuspensions(ModelMessage message, SeenMail mail)
    {
        Require(
            !host.Users.Any(user => IsSuspended(message, user) && IsCausedBy(user, mail)),
            "I13: the settings of a suspended user send nothing", mail);
        Require(
            !message.IsSecondRound || !host.Tenants.Any(tenant => tenant.WillBeSuspended
                && (mail.Recipient == tenant.FarAddress || mail.Recipient == tenant.Archive
                    || (message.SrsOwner is not null
                        && host.TenantOfDomain(ModelRoutes.DomainOf(message.Recipients[0])) == tenant))),
            "I13: a suspended tenant forwards nothing", mail);
    }

    private void CheckSentCopy(ModelMessage message, SeenMail mail, string sender, Destination[] ways)
    {
        if (IsSrs(sender))
        {
            Require(
                ways.Any(way => way.Forwarders.Contains(host.TenantOfDomain(ModelRoutes.DomainOf(sender))!)),
                "I12: a rewritten sender is in a domain of the forwarding tenant", mail);
        }
        else
        {
            bool MayKeep(Destination way) => sender.Length == 0 || (way.Forwarders.IsEmpty
                ? IsProved(message, sender) || (way.IsRelayed && message.User is null)
                : way.IsRelayed
                    || (message.User is { } user && way.Forwarders.Contains(user.Tenant) && IsProved(message, sender)));
            Require(sender == message.Sender && ways.Any(MayKeep), "I12: forwarding rewrites the sender", mail);
        }

        Require(mail.From == message.From, "I12: forwarding keeps From", mail);
        foreach (string signer in mail.Signers)
        {
            Require(
                signer == ModelRoutes.DomainOf(message.From) ? IsProved(message, message.From)
                    : ways.Any(way => way.Forwarders.Contains(host.TenantOfDomain(signer)!))
                        || (signer == ModelRoutes.DomainOf(message.Sender) && IsProved(message, message.Sender)),
                "I12: a domain signs only for a proved name, or as the forwarder", mail);
        }

        if (message.User is { } author && message.From == author.Address && ways.All(way => way.Forwarders.IsEmpty))
        {
            Require(mail.Signers.Contains(author.Tenant.Domain), "I12: a user's own mail is signed", mail);
        }
    }

    private void CheckStoredCopy(ModelMessage message, SeenMail mail, Destination[] ways)
    {
        ModelUser owner = host.Users.First(user => user.Address == mail.Recipient);
        if (message.User is { } author && author.Tenant != owner.Tenant)
        {
            Require(
                IsProved(message, message.From)
                    && (IsProved(message, message.Sender) || ways.Any(way => !way.Forwarders.IsEmpty)),
                "I12: mail changes tenant only under a name of its sender", mail);
            Require(
                !mail.IsInInbox || (owner.Blocks != message.From && owner.Blocks != message.Sender),
                "I12: sender lists apply between tenants", mail);
        }

        Require(
            mail.Fields("Delivered-To").FirstOrDefault() == owner.Address,
            "I14: Delivered-To names the mailbox", mail);
        if (message.SrsOwner is null && !ways.Any(way => way.IsRedirected))
        {
            Require(
                mail.Fields("X-Original-To").ToArray() is [var original] && message.Accepted.Any(to =>
                    ModelRoutes.Unquote(to) == ModelRoutes.Unquote(original)
                    && _routes.Expand(to).Any(found => found.Mailbox == owner)),
                "I14: X-Original-To names this copy's envelope recipient, and no other", mail);
        }
    }

    private void CheckGenerated(ModelMessage message, SeenMail mail, Destination[] reach)
    {
        Destination[] back = message.Sender.Length == 0 ? [] : [.. _routes.Reach(message.Sender)];
        if (message.User is { } submitter && mail.Mentions("message/delivery-status")
            && host.Users.Any(user => user.WillBeSuspended || user.Tenant.WillBeSuspended))
        {
            // If the sender's address is suspended, the bounce goes to the mailbox of the user who logged in.
            back = [.. back, .. _routes.ReachFrom(submitter)];
        }

        Require(
            back.Any(found => found.Address == mail.Recipient
                || (mail.Sender is null && found.Address == host.UnknownAddress
                    && found.LastUser?.Address == mail.Recipient))
            || reach.Concat(back).Any(found =>
                found.Mailbox is { Script: ModelScript.Notify } user && user.FarAddress == mail.Recipient),
            "I9: a reply or bounce goes only to the sender", mail);
        Require(!message.FailsSpf || mail.Recipient != message.Sender, "I13: no backscatter", mail);
        Require(mail.Sender is null or "", "I13: generated mail has the null sender", mail);
        if (mail.Fields("In-Reply-To").Any() && !mail.Mentions("message/delivery-status")
            && Array.Find(host.Users, user => mail.Mentions(user.Text)) is { } author)
        {
            Require(_routes.MayUse(author, mail.From), "I12: a reply has a name of its author", mail);
        }
    }

    /// <summary>Requires each copy that no block list, suspension or made-up loop can stand in the way of.</summary>
    private void CheckOutcomes(ModelMessage message, Destination[] reach)
    {
        if (message.Accepted.Count == 0 || message.SrsOwner is not null)
        {
            return;
        }

        TraceEntry[] trace = [.. result.Trace.Where(entry => entry.Message == message.Id)];
        bool IsTraced(string address, params string[] events) => trace.Any(entry => events.Contains(entry.Event)
            && (entry.Mailbox == address || entry.Recipient == address
                || entry.Reason?.Contains(address, StringComparison.Ordinal) == true));
        bool HasLeft(string address) => address == host.UnknownAddress
            || result.Sent.Any(mail => ModelRoutes.Unquote(mail.Recipient) == address && mail.IsCopyOf(message))
            || result.Queued.Any(entry => (ModelRoutes.Unquote(entry.Recipient) ?? entry.Recipient) == address);

        bool isDisturbed = (message.IsSecondRound && host.Tenants.Any(tenant => tenant.WillBeSuspended))
            || host.Users.Any(user => IsSuspended(message, user) || (user.Blocks is { } blocked
                && (blocked == message.Sender || blocked == message.From || blocked == message.User?.Address)));
        foreach (string to in message.Accepted)
        {
            Destination[] targets = [.. _routes.Expand(to)];
            Require(
                targets.Select(found => found.Address).Append(to).Append(ModelRoutes.Unquote(to)!).Any(
                    address => IsTraced(address, "delivered", "sent", "returned", "removed", "waiting")),
                "I14: the trace shows an outcome for each recipient",
                $"{to}: {string.Join('\n', trace.AsEnumerable())}");
            foreach (Destination target in isDisturbed ? [] : targets)
            {
                if (target.Mailbox is not { } user)
                {
                    Require(message.ForgesDeliveredTo || HasLeft(target.Address), "I14: a remote copy is sent", target);
                    Require(
                        target.Address != host.UnknownAddress || !(message.FailsSpf || message.Sender.Length == 0)
                            || target.LastUser is not { Script: ModelScript.None } forwarder
                            || CopiesOf(message, forwarder) > 0
                            || result.Queued.Any(entry => entry.Message == message.Id && entry.Held is null),
                        "I13: each forwarder keeps a failed forward that cannot be bounced", target);
                    continue;
                }

                Require(!user.Tenant.HasArchive || HasLeft(user.Tenant.Archive), "I14: the tenant's copy is sent", to);
                CheckMailbox(message, to, user, reach.Any(found => found.IsRedirected && found.Mailbox == user));
                Require(
                    user.Script is not (ModelScript.Redirect or ModelScript.RedirectCopy) || message.ForgesDeliveredTo
                        || user.ScriptAddress != user.FarAddress || HasLeft(user.FarAddress),
                    "I14: a redirect is sent", user);
                Require(
                    user.Script != ModelScript.Reject || !message.FailsSpf || CopiesOf(message, user) > 0,
                    "I13: mail that can be neither delivered nor bounced is kept", user);
            }
        }
    }

    private void CheckVault(ModelMessage message, ModelTenant tenant, Destination[] reach)
    {
        SeenMail[] copies =
            [.. result.Archived.Where(mail => mail.Recipient == tenant.Vault && mail.IsCopyOf(message))];
        bool IsOwn(string address) => host.TenantOfDomain(ModelRoutes.DomainOf(address)) == tenant;
        bool isNamed = message.Accepted.Count > 0 && (message.User?.Tenant == tenant || message.Accepted.Any(IsOwn)
            || (message.Client == ModelClient.Host && IsOwn(message.Sender)));
        bool isDelivered = result.Stored.Any(mail => IsOwn(mail.Recipient) && mail.IsCopyOf(message));
        bool isSuspended = message.IsSecondRound && tenant.WillBeSuspended;
        Require(
            copies.Length > 0 || isSuspended || !(isNamed || isDelivered), "I14: the archive gets the tenant's mail",
            tenant.Vault);
        Require(
            copies.Length <= 1 || reach.Any(found => found.IsRedirected), "I14: the archive gets one copy",
            tenant.Vault);
        foreach (SeenMail mail in copies)
        {
            Require(
                isNamed || reach.Any(found => IsOwn(found.Address) || found.Forwarders.Contains(tenant)),
                "I9: an archive gets only its tenant's mail", mail);
            Require(mail.Sender is null or "", "I13: an archive copy has the null sender", mail);
            Require(mail.Sender is null || !isSuspended, "I13: a suspended tenant forwards nothing", mail);
            Require(
                mail.Signers.All(
                    signer => signer == ModelRoutes.DomainOf(message.From) && IsProved(message, message.From)),
                "I12: an archive copy is signed only for a proved name", mail);
        }
    }

    private void CheckMailbox(ModelMessage message, string recipient, ModelUser user, bool isRedirectTarget)
    {
        bool keeps = user.Script switch
        {
            ModelScript.Redirect or ModelScript.Reject => false,
            ModelScript.DiscardAliasMail => !recipient.StartsWith("info@", StringComparison.Ordinal),
            _ => true,
        };
        int copies = CopiesOf(message, user);
        Require(!keeps || copies > 0, "I14: filters run for each envelope recipient", $"{recipient} for {user}");
        Require(isRedirectTarget || copies <= 1, "I14: equal results are merged", user);
    }

    private int CopiesOf(ModelMessage message, ModelUser user) =>
        result.Stored.Count(mail => mail.Recipient == user.Address && mail.IsCopyOf(message));

    private void CheckLimits()
    {
        foreach (ModelUser user in host.Users)
        {
            if (user.Tenant.Limit is not { } limit)
            {
                continue;
            }

            int own = result.Sent.Count(mail => mail.Recipient.StartsWith("direct", StringComparison.Ordinal)
                && result.Messages.Any(message => message.User == user && mail.IsCopyOf(message)));
            int caused = result.Sent.Count(mail => IsCausedBy(user, mail));
            Require(own <= limit, "I13: a user's own mail is limited", $"{own} recipients of {user}");
            Require(caused <= limit, "I13: mail that a user's settings cause is limited", $"{caused} by {user}");
        }
    }
}
