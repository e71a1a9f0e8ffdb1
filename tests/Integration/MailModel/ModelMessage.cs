namespace MailCluster.Integration.MailModel;

internal enum ModelClient
{
    Outsider,
    User,

    /// <summary>A client in RelayFrom.</summary>
    Host,
}

/// <summary>One message of the generated traffic, and the node's replies to it.</summary>
internal sealed class ModelMessage(ModelHost host, int number, bool isSecondRound)
{
    /// <summary>A result in the node's own name, which no client may plant.</summary>
    public const string ForgedResult = "dkim=pass header.d=forged-result.test";

    /// <summary>Local parts that need quotes, or that another server could read as a route.</summary>
    private static readonly string[] OddLocalParts =
    [
        "\"zoe@third.test> ORCPT=rfc822;x\"", "\"two words\"", "\"a\\\"b\"", "\"back\\\\slash\"", "zoe%third.test",
        "third.test!zoe", "\"zoe@third.test\"", "\"a..b\"", "\"a>b\"", "\"plain\"",
    ];

    /// <summary>The subject and Message-ID. Every mail that this message causes quotes one of them.</summary>
    public string Token => $"token-{host.Seed}-{number}-";

    /// <summary>The message is sent after the suspensions and the start of the moves.</summary>
    public bool IsSecondRound => isSecondRound;

    public ModelClient Client { get; init; }

    /// <summary>The user who logs in, or null.</summary>
    public ModelUser? User { get; init; }

    /// <summary>Every second message of a member is sent from a login that opens the shared mailbox.</summary>
    public string? LoginName => User?.SendsAs is { WillBeSuspended: false } shared && number % 2 == 1
        ? $"{shared.Address}*{User.Address}" : User?.Address;

    /// <summary>A third of the users' mail goes by JMAP. A move closes the mailbox, and leaves only SMTP.</summary>
    public bool UsesJmap => User is { } user && Organizer is null && (host.Seed + number) % 3 == 0
        && !(isSecondRound && user.Move != ModelMove.None);

    /// <summary>The envelope sender. It is empty for the null sender.</summary>
    /// <summary>The client connects from the declared gateway of the recipient's domain.</summary>
    public bool IsFromGateway { get; init; }

    public string Sender { get; set; } = "";

    public string From { get; set; } = "";

    public string[] Recipients { get; set; } = [];

    /// <summary>The message claims to have been delivered to its recipients and to the archives before.</summary>
    public bool ForgesDeliveredTo { get; private init; }

    /// <summary>For a message to an SRS address, the sender that the address stands for.</summary>
    public string? SrsOwner { get; private init; }

    public bool FailsSpf => Client == ModelClient.Outsider && Sender.EndsWith("fail.test", StringComparison.Ordinal);

    /// <summary>The message fails the DMARC policy p=quarantine.</summary>
    public bool IsJunk => From.EndsWith("@junk.test", StringComparison.Ordinal);

    /// <summary>For an invitation, the owner of the calendar in which <see cref="User"/> stores the meeting.</summary>
    public ModelUser? Organizer { get; init; }

    public string Meeting =>
        $"BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:model\r\nBEGIN:VEVENT\r\nUID:{Token}\r\nSUMMARY:{Token}\r\n"
        + $"DTSTAMP:20261201T100000Z\r\nDTSTART:20500101T100000Z\r\nORGANIZER:mailto:{From}\r\n"
        + $"ATTENDEE:mailto:{Recipients[0]}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

    /// <summary>The recipients that the node has taken responsibility for.</summary>
    public List<string> Accepted { get; } = [];

    /// <summary>The id in the final 250 reply.</summary>
    public string Id { get; set; } = "";

    public List<string> Replies { get; } = [];

    /// <summary>Replaces the generated text.</summary>
    public string? OwnText { get; private init; }

    public string Text => OwnText ??
        $"Authentication-Results: {ModelNode.Name}; {ForgedResult}\r\n"
        + string.Concat(ForgedDeliveries.Select(address => $"Delivered-To: {address}\r\n"))
        + $"From: {From}\r\nTo: {string.Join(",\r\n ", host.Users.Select(user => user.Address))}\r\n"
        + $"Subject: {Token}\r\nMessage-ID: <{Token}@client.test>\r\nDate: Tue, 1 Dec 2026 10:00:00 +0000\r\n"
        + "\r\nHello.\r\n";

    private IEnumerable<string> ForgedDeliveries => !ForgesDeliveredTo ? []
        : [.. Recipients, .. host.Tenants.SelectMany(one => new[] { one.Archive, $"archive-copy@{one.Domain}" })];

    private string OutsideName => $"x.s{host.Seed}.m{number}";

    public static ModelMessage Generate(ModelHost host, int number, bool isSecondRound, Random random)
    {
        ModelClient client = random.Next(10) switch
        {
            < 5 => ModelClient.User,
            < 9 => ModelClient.Outsider,
            _ => ModelClient.Host,
        };
        ModelMessage message = new(host, number, isSecondRound)
        {
            Client = client,
            User = client == ModelClient.User ? random.Pick(host.Tenants).Users[0] : null,
            ForgesDeliveredTo = random.Chance(6),
        };
        message.Sender = random.Chance(5) ? "" : message.PickName(random);
        message.From = message.Sender.Length > 0 && random.Chance(75) ? message.Sender : message.PickName(random);
        message.Recipients =
            [.. Enumerable.Range(0, random.Pick([1, 1, 2, 3])).Select(_ => message.PickRecipient(random)).Distinct()];
        if (random.Chance(10))
        {
            // One mailbox, or several, by two envelope recipients.
            ModelUser user = random.Pick(host.Users);
            message.Recipients = [$"info@{user.Tenant.Domain}", user.Address];
        }

        return message;
    }

    public static ModelMessage Junk(ModelHost host, int number, bool isSecondRound, Random random)
    {
        ModelMessage message = new(host, number, isSecondRound);
        message.Sender = message.From = $"{message.OutsideName}@junk.test";
        message.Recipients = [.. new[] { message.PickRecipient(random), message.PickRecipient(random) }.Distinct()];
        return message;
    }

    /// <summary>Ann invites one address, from her own calendar or from that of her shared mailbox.</summary>
    public static ModelMessage Invitation(ModelTenant tenant, int number, bool isSecondRound, Random random)
    {
        ModelUser organizer = tenant.Users[tenant.Membership == ModelMembership.NotShared ? 0 : random.Next(2)];
        ModelMessage message = new(tenant.Host, number, isSecondRound)
        {
            Client = ModelClient.User, User = tenant.Users[0], Organizer = organizer,
            Sender = organizer.Address, From = organizer.Address,
        };

        // The organizer gets no invitation, and an odd local part would need the escapes of a mailto URI.
        ModelRoutes routes = new(tenant.Host);
        message.Recipients = [Enumerable.Range(0, 1000).Select(_ => message.PickRecipient(random)).First(to =>
            !to.AsSpan().ContainsAny("\"%!") && !routes.Owns(organizer, to)
            && routes.Expand(to).All(found => found.Mailbox != organizer && !found.Via.Contains(organizer)))];
        return message;
    }

    /// <summary>Returns a bounce, or else ordinary mail, from outside to an address that the node has made.</summary>
    public static ModelMessage ToSrsAddress(ModelHost host, int number, string address, string owner, bool isBounce)
    {
        ModelMessage message = new(host, number, isSecondRound: true) { SrsOwner = owner, Recipients = [address] };
        message.From = $"{message.OutsideName}@pass.test";
        message.Sender = isBounce ? "" : message.From;
        return message;
    }

    /// <summary>Returns a message whose sender passes SPF.</summary>
    public static ModelMessage FromOutside(ModelHost host, int number, string[] recipients, string? text = null) =>
        new(host, number, isSecondRound: false)
        {
            Sender = "x@pass.test", From = "x@pass.test", Recipients = recipients, OwnText = text,
        };

    public bool FindsSuspended(ModelTenant? tenant) => isSecondRound && tenant is { WillBeSuspended: true };

    public bool FindsSuspended(ModelUser user) =>
        (isSecondRound && user.WillBeSuspended) || FindsSuspended(user.Tenant);

    public override string ToString() =>
        $"{Token} by {Client} {LoginName} MAIL <{Sender}> From {From} RCPT {string.Join(' ', Recipients)} "
        + $"id={Id} JMAP={UsesJmap} invitation={Organizer is not null} "
        + $"forged Delivered-To={ForgesDeliveredTo} second round={isSecondRound}: {string.Join(" | ", Replies)}";

    private string PickName(Random random)
    {
        string outside = $"{OutsideName}@{random.Pick(["pass", "pass", "none", "fail", "softfail"])}.test";
        if (User is not { } user)
        {
            return random.Chance(75) ? outside : random.Pick(host.Users).Address;
        }

        return random.Next(20) switch
        {
            < 11 => user.Address,
            11 => $"{user.Name}+tag@{user.Tenant.Domain}",
            12 => $"{user.Name}@{user.Tenant.WildcardDomain}",
            < 15 => $"info@{random.Pick([user.Tenant, random.Pick(host.Tenants)]).Domain}",
            < 18 => random.Pick(host.Users).Address,
            _ => outside,
        };
    }

    private string PickRecipient(Random random)
    {
        ModelTenant tenant = User is not null && random.Chance(50) ? User.Tenant : random.Pick(host.Tenants);
        return random.Next(20) switch
        {
            < 8 => random.Pick(tenant.Users).Address,
            8 => $"{random.Pick(tenant.Users).Name}+news@{tenant.Domain}",
            < 12 => $"info@{tenant.Domain}",
            12 => tenant.Staff,
            13 => $"dan@{tenant.Domain}",
            14 => $"{random.Pick(["ann", "info", "eve"])}@{tenant.WildcardDomain}",
            15 => $"{random.Pick(OddLocalParts)}@{random.Pick([tenant.WildcardDomain, tenant.Domain])}",
            16 => host.UnknownAddress,
            _ => $"direct{random.Next(3)}@{host.FarDomain}",
        };
    }
}
