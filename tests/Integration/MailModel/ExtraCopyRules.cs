namespace MailCluster.Integration.MailModel;

/// <summary>Checks the copies for archives and for the Sent folders of shared mailboxes.</summary>
internal sealed class ExtraCopyRules(ModelHost host, ModelResult result, ModelMessage message)
    : MessageRules(host, result, message)
{
    protected override void Apply()
    {
        CheckSentFolders();
        foreach (ModelTenant tenant in Host.Tenants.Where(tenant => tenant.Vault is not null))
        {
            CheckVault(tenant);
        }
    }

    private void CheckSentFolders()
    {
        string[] expected =
            Message is { Accepted.Count: > 0, Organizer: null, User: { SendsAs: { } shared } user }
            && user.Tenant.Membership >= ModelMembership.SendsWithCopy && !Message.FindsSuspended(shared)
            && Routes.Owns(shared, Message.From) && !Routes.Owns(user, Message.From) ? [shared.Address] : [];
        SeenMail[] copies = [.. Result.InSentFolders.Where(mail => mail.Mentions(Message.Token))];
        Require(
            copies.Select(mail => mail.Recipient).SequenceEqual(expected),
            "I9: a Sent folder gets one copy of the mail that members send as its mailbox, and nothing else",
            string.Join('\n', copies.AsEnumerable()));
    }

    private void CheckVault(ModelTenant tenant)
    {
        SeenMail[] copies =
            [.. Result.Archived.Where(mail => mail.Recipient == tenant.Vault && mail.IsCopyOf(Message))];
        bool IsOwn(string address) => Host.TenantOfDomain(ModelRoutes.DomainOf(address)) == tenant;
        bool isNamed = Message.Accepted.Count > 0 && (Message.User?.Tenant == tenant || Message.Accepted.Any(IsOwn)
            || (Message.Client == ModelClient.Host && IsOwn(Message.Sender)));
        bool isDelivered = Result.Stored.Any(mail => IsOwn(mail.Recipient) && mail.IsCopyOf(Message));
        bool isSuspended = Message.IsSecondRound && tenant.WillBeSuspended;
        Require(
            copies.Length > 0 || isSuspended || !(isNamed || isDelivered), "I14: the archive gets the tenant's mail",
            tenant.Vault);
        Require(
            copies.Length <= 1 || Reach.Any(found => found.IsRedirected), "I14: the archive gets one copy",
            tenant.Vault);
        foreach (SeenMail mail in copies)
        {
            Require(
                isNamed || Reach.Any(found => IsOwn(found.Address) || found.Forwarders.Contains(tenant)),
                "I9: an archive gets only its tenant's mail", mail);
            Require(mail.Sender is null or "", "I13: an archive copy has the null sender", mail);
            Require(
                mail.Sender is null || mail.IsLate || !isSuspended, "I13: a suspended tenant forwards nothing", mail);
            Require(
                mail.Signers.All(
                    signer => signer == ModelRoutes.DomainOf(Message.From) && IsProved(Message.From)),
                "I12: an archive copy is signed only for a proved name", mail);
        }
    }
}
