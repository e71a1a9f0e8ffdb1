namespace MailCluster.Integration.MailModel;

/// <summary>Checks a <see cref="CustomerRound"/> against docs/routing.md and docs/billing.md.</summary>
internal sealed class CustomerRules(ModelHost host, CustomerRound round, Action<bool, string, object?> require)
{
    public const string GoesOnlyByMx = "Mail from outside a tenant goes only where the MX leads";
    public const string LockHolds = "Nothing leaves a locked mailbox or tenant";
    public const string NothingIsLost = "I14: each copy arrives after a lock, here or at the MX";

    public void Check() => round.Messages.ForEach(Check);

    private static bool Reaches(Destination way, SeenMail mail) =>
        way.Address == mail.Recipient && way.Mailbox is null == mail.Sender is not null;

    private void Check(ModelMessage message)
    {
        string to = message.Recipients[0];
        string detail = $"{message}; departed {round.Departed.Domain}, locked {round.LockedTenant?.Domain} "
            + round.Locked[0].Address;
        Destination[] reach = [.. RoutesOf(message, round.Locked).Reach(to)];
        foreach (SeenMail mail in round.AfterLock.Where(mail => mail.IsCopyOf(message) && !mail.IsInSentFolder))
        {
            require(reach.Any(way => Explains(way, mail, message)), GoesOnlyByMx, $"{mail}: {detail}");
        }

        foreach (SeenMail mail in round.DuringLock.Where(mail => mail.IsCopyOf(message)))
        {
            Destination[] ways = [.. reach.Where(way => Explains(way, mail, message))];
            require(ways is [] || IsVault(mail) || !ways.All(IsHeld), LockHolds, $"{mail}: {detail}");
        }

        // The first rounds check sender lists, and the scripts that drop mail or redirect it to another mailbox.
        foreach (Destination way in RoutesOf(message, []).Expand(to).SelectMany(Required))
        {
            require(
                round.AfterLock.Exists(mail => mail.IsCopyOf(message) && Reaches(way, mail)), NothingIsLost,
                $"{way}: {detail}");
        }
    }

    private ModelRoutes RoutesOf(ModelMessage message, ModelUser[] locked) => new(host)
    {
        Departed = round.Routing == "gateway" ? null : round.Departed,
        IsRemote = round.Routing == "remote",
        StaysLocal = message.Client == ModelClient.Outsider
            || (message.User?.Tenant == round.Departed && round.Routing != "remote"),
        HeldBack = round.Locked,
        Locked = locked,
    };

    private IEnumerable<Destination> Required(Destination way)
    {
        if (way.Address == host.UnknownAddress || way.Via.Append(way.Mailbox).Any(user => user?.Blocks is not null))
        {
            yield break;
        }

        if (way.Mailbox is not { Script: ModelScript.Redirect or ModelScript.Reject or ModelScript.DiscardAliasMail })
        {
            yield return way;
        }

        if (way.Mailbox is { Script: ModelScript.Redirect or ModelScript.RedirectCopy } user
            && user.ScriptAddress == user.FarAddress)
        {
            yield return new(user.FarAddress, []);
        }
    }

    private bool IsVault(SeenMail mail) => host.Tenants.Any(tenant => tenant.Vault == mail.Recipient);

    private static bool Explains(Destination way, SeenMail mail, ModelMessage message) => Reaches(way, mail)
        || (mail is { Sender: null, IsInInbox: false } && way.Keeper?.Address == mail.Recipient)
        || way.Forwarders.Append(way.Mailbox?.Tenant).Append(message.User?.Tenant)
            .Any(tenant => tenant?.Vault == mail.Recipient);

    private bool IsHeld(Destination way) => way.Via.Intersect(round.Locked).Any()
        || (round.LockedTenant is { } tenant && way.Forwarders.Contains(tenant) && way.Mailbox?.Tenant != tenant);
}
