namespace MailCluster.Integration.MailModel;

/// <summary>A group of the oracle's rules for one message, and the facts that all groups need.</summary>
internal abstract class MessageRules(ModelHost host, ModelResult result, ModelMessage message)
{
    private readonly List<Violation> _violations = [];

    protected ModelHost Host => host;

    protected ModelResult Result => result;

    protected ModelMessage Message => message;

    protected ModelRoutes Routes { get; } = new(host, message.IsSecondRound);

    /// <summary>The copies of the message, and the mail that it has caused.</summary>
    protected SeenMail[] Seen { get; } =
        [.. result.Sent.Concat(result.Stored).Where(mail => mail.Mentions(message.Token))];

    /// <summary>All places that the message may reach. Released junk skips its user's forwarding.</summary>
    protected Destination[] Reach => field ??=
    [
        .. Accepted.SelectMany(Routes.Reach),
        .. host.Users.Where(user => IsReleased(user.Address)).SelectMany(Routes.ReachFrom),
    ];

    /// <summary>All places that a bounce may reach. It can be written before, during or after a move.</summary>
    protected Destination[] Back => field ??= message.Sender.Length == 0
        ? [] : [.. Routes.Reach(message.Sender), .. new ModelRoutes(host).Reach(message.Sender)];

    protected IEnumerable<string> Accepted => message.Accepted.Select(to => message.SrsOwner ?? to);

    public List<Violation> Check()
    {
        Apply();
        return _violations;
    }

    protected abstract void Apply();

    protected void Require(bool holds, string rule, object? detail)
    {
        if (!holds)
        {
            _violations.Add(
                new(rule, $"{detail}\n    message: {message}{string.Concat(Seen.Select(mail => $"\n    {mail}"))}"));
        }
    }

    protected ModelTenant? TenantOf(string address) => host.TenantOfDomain(ModelRoutes.DomainOf(address));

    protected IEnumerable<ModelTenant> TenantsOn(Destination way) =>
        TenantOf(way.Address) is { } last ? way.Forwarders.Add(last) : way.Forwarders;

    protected bool IsProved(string address) =>
        message.Client == ModelClient.Host || address == message.Organizer?.Address || (message.User is { } user
            && Routes.MayUse(user, address, asMember: user.SendsAs is { } shared && !message.FindsSuspended(shared)));

    /// <summary>Only a suspension on the way to a destination keeps mail from it.</summary>
    protected bool IsCutOff(Destination way) =>
        TenantsOn(way).Any(message.FindsSuspended)
        || host.Users.Any(user => message.FindsSuspended(user)
            && (way.Via.Contains(user) || user.Address == ModelRoutes.WithoutTag(way.Address)));

    protected bool IsBlockedBy(ModelUser? user) =>
        user?.Blocks is { } blocked && message.Client != ModelClient.Host && message.User?.Tenant != user.Tenant
        && (blocked == ModelRoutes.WithoutTag(message.Sender) || blocked == ModelRoutes.WithoutTag(message.From)
            || (message.Organizer is not null && blocked == message.User?.Address));

    protected bool IsJunkAt(Destination way) => message.IsJunk || IsBlockedBy(way.Keeper);

    protected bool IsReleased(string address) => result.Released.Exists(
        entry => entry.Message == message.Id && ModelRoutes.Plain(entry.Recipient) == address);

    protected IEnumerable<SeenMail> CopiesAt(string address) =>
        Seen.Where(mail => mail.IsCopyOf(message) && ModelRoutes.Plain(mail.Recipient) == address);

    /// <summary>The remote server refuses the copy, or it is taken for a loop.</summary>
    protected bool MayFail(Destination way) => way.Mailbox is null
        && (way.Address == host.UnknownAddress || (message.ForgesDeliveredTo && !way.Forwarders.IsEmpty));

    /// <summary>The sender failed SPF, does not exist, or does not accept the bounce.</summary>
    protected bool MayGetNoBounce() => message.FailsSpf || message.Sender.Length == 0
        || Routes.Expand(message.Sender).All(way => IsCutOff(way)
            || (message.User is { } user && way.Keeper?.Blocks == user.Address && !IsProved(message.Sender)));

    /// <summary>Junk, and mail that can be neither delivered nor bounced, may be kept outside the inbox.</summary>
    protected bool MayBeSetAside(Destination way) => (IsJunkAt(way) && !IsReleased(way.Keeper?.Address ?? way.Address))
        || ((MayFail(way) || way.Mailbox is { Script: ModelScript.Reject }) && MayGetNoBounce());
}
