namespace MailCluster.Integration.MailModel;

/// <summary>A request to mail a link with which a person chooses a password.</summary>
/// <param name="Holder">The user who has the recipient's address, or null if it is remote.</param>
internal sealed record LinkRequest(ModelUser Person, ModelUser? Holder, bool IsSecondRound)
{
    public string To => Holder?.Address ?? $"home@{Person.Tenant.Host.FarDomain}";

    public bool IsAccepted { get; init; }

    /// <summary>A new clock hour has begun during the run, so the hourly limit may have started again.</summary>
    public bool IsInLaterHour { get; init; }

    public bool FindsSuspended(ModelUser user) =>
        IsSecondRound && (user.WillBeSuspended || user.Tenant.WillBeSuspended);
}

/// <summary>Checks the mail with password links. No script, forwarding, archive or relay host may get it.</summary>
internal sealed class AccountMailRules(ModelResult result, Action<bool, string, object?> require)
{
    private const int PerHour = 3;

    public void Check()
    {
        List<LinkRequest> accepted = [];
        foreach (LinkRequest request in result.LinkRequests)
        {
            bool hasRoom = accepted.Count(earlier => earlier.Person == request.Person) < PerHour;
            bool isSuspended = request.FindsSuspended(request.Person);
            if (request.IsAccepted)
            {
                require(hasRoom || request.IsInLaterHour, "I13: links are limited", request);
                require(!isSuspended, "I13: a suspended user gets no link", request);
                accepted.Add(request);
            }
            else
            {
                require(!hasRoom || isSuspended || MayBeUnsuitable(request), "A valid link is sent", request);
            }
        }

        require(
            accepted.Select(request => (request.To, request.Holder is not null)).Order()
                .SequenceEqual(result.Links.Select(mail => (mail.Recipient, mail.IsInInbox)).Order()),
            "I9: a link reaches its recipient once, and nobody else",
            string.Join('\n', [.. accepted, .. result.Links.Cast<object>()]));
        foreach (SeenMail mail in result.Links.Where(mail => mail.Sender is not null))
        {
            require(
                mail is { Sender: "", From: $"postmaster@{ModelNode.Domain}" }
                    && mail.Signers.SequenceEqual([ModelNode.Domain]),
                "I12: a link has the null sender, and the host's name and signature", mail);
        }
    }

    /// <summary>Forwarding to a hosted address can lead back to the person, or to a suspended user.</summary>
    private static bool MayBeUnsuitable(LinkRequest request) => request.Holder is { } holder
        && (request.FindsSuspended(holder)
            || holder is { Name: "bob", Tenant.Membership: not ModelMembership.NotShared }
            || holder.Tenant.Host.Users.Any(user => holder.Forwards.Contains(user.Address)));
}
