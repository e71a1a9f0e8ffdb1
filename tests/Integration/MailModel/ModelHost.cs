namespace MailCluster.Integration.MailModel;

internal enum ModelScript
{
    None,
    Redirect,
    RedirectCopy,
    Vacation,
    Reject,
    Notify,

    /// <summary>Discards mail whose envelope recipient is the alias info@, and keeps all other mail.</summary>
    DiscardAliasMail,

    /// <summary>Exceeds a limit at run time, so the message is kept.</summary>
    Failing,
}

/// <summary>Says whether bob is a shared mailbox, and which rights ann has as its member.</summary>
internal enum ModelMembership
{
    NotShared,
    Writes,
    Sends,

    /// <summary>Ann may send, and the mailbox gets a copy of her mail.</summary>
    SendsWithCopy,

    /// <summary>Like <see cref="SendsWithCopy"/>, but ann has the right through a group.</summary>
    GroupSendsWithCopy,
}

/// <summary>A user's state of docs/moving.md in the second round.</summary>
internal enum ModelMove
{
    None,
    Moving,
    Held,
}

internal sealed class ModelUser(ModelTenant tenant, string name)
{
    public ModelTenant Tenant => tenant;

    public string Name => name;

    public string Address => $"{name}@{tenant.Domain}";

    /// <summary>A remote address that only this user's settings name, so mail to it can be attributed.</summary>
    public string FarAddress => $"own-{name}-{tenant.Letter}@{tenant.Host.FarDomain}";

    /// <summary>The text of this user's replies and rejections.</summary>
    public string Text => $"text-of-{name}-{tenant.Letter}";

    public string[] Forwards { get; set; } = [];

    public bool KeepsCopy { get; set; } = true;

    public ModelScript Script { get; set; }

    /// <summary>The target of a redirect, or the address that a vacation reply asks to be sent from.</summary>
    public string ScriptAddress { get; set; } = "";

    public bool IsOutOfOffice { get; set; }

    public string? Grant { get; set; }

    public string? Blocks { get; set; }

    /// <summary>The shared mailbox as which this user may send, or null.</summary>
    public ModelUser? SendsAs =>
        tenant.Membership >= ModelMembership.Sends && this == tenant.Users[0] ? tenant.Users[1] : null;

    /// <summary>The user is suspended after the first round of traffic.</summary>
    public bool WillBeSuspended { get; set; }

    public ModelMove Move { get; set; }

    /// <summary>In the second round, the user's mail goes to the old server, which is the relay host.</summary>
    public bool WillBeRelayed => Move == ModelMove.Moving && tenant.HasRelayHost;

    public override string ToString() =>
        $"{Address}: forwards [{string.Join(' ', Forwards)}] keep={KeepsCopy} script={Script} {ScriptAddress} "
        + $"away={IsOutOfOffice} grant={Grant} blocks={Blocks} move={Move} suspended later={WillBeSuspended}";
}

internal sealed class ModelTenant(ModelHost host, char letter)
{
    public ModelHost Host => host;

    public char Letter => letter;

    /// <summary>The tenant's main domain, which is also its name.</summary>
    public string Domain => $"{letter}.{host.Suffix}";

    /// <summary>A second domain whose names all stand for the same names in <see cref="WildcardTarget"/>.</summary>
    public string WildcardDomain => $"{letter}w.{host.Suffix}";

    public string? WildcardTarget { get; set; }

    public List<ModelUser> Users { get; } = [];

    /// <summary>The targets of each alias in the main domain, by local part. The catch-all is "*".</summary>
    public SortedDictionary<string, string[]> Aliases { get; } = new(StringComparer.Ordinal);

    /// <summary>The address of a group whose only member is ann. Its entry in <see cref="Aliases"/> says so.</summary>
    public string Staff => $"staff@{Domain}";

    public string StaffWriters => ((host.Seed + letter) % 3) switch { 0 => "anybody", 1 => "tenant", _ => "members" };

    public bool HasRelayHost { get; set; }

    public bool HasQuarantine { get; set; }

    /// <summary>The tenant's script sends a copy of all mail to <see cref="Archive"/>.</summary>
    public bool HasArchive { get; set; }

    public string Archive => $"archive-{letter}@{host.FarDomain}";

    /// <summary>
    /// The address of the setting "tenant archive": a remote one, a user who discards and answers all mail, or none.
    /// </summary>
    public string? Vault => ((host.Seed + letter) % 5) switch
    {
        0 => $"vault-{letter}@{host.FarDomain}",
        1 => $"vault@{Domain}",
        _ => null,
    };

    public ModelMembership Membership => (ModelMembership)Math.Max(0, ((host.Seed + letter) % 7) - 2);

    /// <summary>The remote address that only this tenant's aliases name.</summary>
    public string FarAddress => $"alias-{letter}@{host.FarDomain}";

    /// <summary>The limit of remote recipients per user and day.</summary>
    public int? Limit { get; set; }

    public bool WillBeSuspended { get; set; }

    public override string ToString() =>
        $"{Domain}: wildcard={WildcardTarget} relay={HasRelayHost} archive={HasArchive} vault={Vault} limit={Limit} "
        + $"membership={Membership} staff={StaffWriters} quarantine={HasQuarantine} "
        + $"suspended later={WillBeSuspended}"
        + string.Concat(Aliases.Select(alias => $"\n  alias {alias.Key}: {string.Join(' ', alias.Value)}"))
        + string.Concat(Users.Select(user => $"\n  {user}"));
}

/// <summary>Three tenants with random settings. All names contain the seed, so many hosts can share one node.</summary>
internal sealed class ModelHost
{
    /// <summary>Creates the users without any random settings.</summary>
    public ModelHost(int seed)
    {
        Seed = seed;
        Tenants = [.. "abc".Select(letter => new ModelTenant(this, letter))];
        foreach (ModelTenant tenant in Tenants)
        {
            tenant.Users.AddRange([new(tenant, "ann"), new(tenant, "bob")]);
        }

        Users = [.. Tenants.SelectMany(tenant => tenant.Users)];
    }

    public ModelHost(int seed, Random random) : this(seed)
    {
        foreach (ModelTenant tenant in Tenants)
        {
            Generate(tenant, random);
        }

        foreach (ModelUser user in Users)
        {
            Generate(user, random);
        }

        // A second sequence leaves the traffic of the rare seeds in MailModelTests as it is.
        Random more = new(~seed * 31);
        foreach (ModelTenant tenant in Tenants)
        {
            tenant.HasQuarantine = more.Chance(40);
            tenant.Users.ForEach(user => user.Move = more.Chance(25) ? (ModelMove)more.Next(1, 3) : ModelMove.None);
        }
    }

    public int Seed { get; }

    public string Suffix => $"s{Seed}.test";

    public string FarDomain => $"far.{Suffix}";

    /// <summary>The remote server rejects this recipient.</summary>
    public string UnknownAddress => $"gone@{FarDomain}";

    public ModelTenant[] Tenants { get; }

    public ModelUser[] Users { get; }

    public ModelTenant? TenantOfDomain(string domain) => Tenants.FirstOrDefault(tenant =>
        tenant.Domain == domain || (tenant.WildcardTarget is not null && tenant.WildcardDomain == domain));

    public override string ToString() => string.Join('\n', Tenants.AsEnumerable());

    private void Generate(ModelTenant tenant, Random random)
    {
        string Target() => random.Next(10) switch
        {
            < 5 => random.Pick(tenant.Users).Address,
            < 7 => random.Pick(Users).Address,
            < 9 => tenant.FarAddress,
            _ => UnknownAddress,
        };

        tenant.Aliases["info"] = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => Target()).Distinct()];
        tenant.Aliases["staff"] = [tenant.Users[0].Address];
        tenant.WildcardTarget = random.Pick([null, null, tenant.Domain, FarDomain]);
        tenant.HasArchive = random.Chance(20);
        tenant.Limit = random.Chance(35) ? random.Next(1, 3) : null;
        tenant.WillBeSuspended = random.Chance(10);
        if (random.Chance(20))
        {
            tenant.Aliases["*"] = [Target()];
        }
        else if (random.Chance(25))
        {
            // The mailbox of dan is still on the relay host. His alias forwards and keeps a copy there.
            tenant.HasRelayHost = true;
            tenant.Aliases["dan"] = [$"dan@{tenant.Domain}", tenant.FarAddress];
        }
    }

    private void Generate(ModelUser user, Random random)
    {
        // Forwarding leads only to later users, so it has no loops. Redirects can loop.
        ModelUser[] later = [.. Users.SkipWhile(other => other != user).Skip(1)];
        if (random.Chance(30))
        {
            user.Forwards = [random.Pick(
                [user.FarAddress, user.FarAddress, UnknownAddress, .. later.Take(2).Select(other => other.Address)])];
            user.KeepsCopy = random.Chance(50);
        }

        user.Script = random.Chance(60) ? random.Pick(Enum.GetValues<ModelScript>()) : ModelScript.None;
        user.ScriptAddress = user.Script == ModelScript.Vacation || random.Chance(35)
            ? random.Pick(Users).Address : user.FarAddress;
        user.IsOutOfOffice = random.Chance(15);
        user.Grant = random.Chance(10) ? user.Tenant.Users.First(other => other != user).Address : null;
        user.Blocks = random.Chance(10) ? random.Pick([.. Users.Except(user.Tenant.Users)]).Address : null;
        user.WillBeSuspended = random.Chance(12);
    }
}

internal static class RandomChoices
{
    public static T Pick<T>(this Random random, IReadOnlyList<T> items) => items[random.Next(items.Count)];

    public static bool Chance(this Random random, int percent) => random.Next(100) < percent;
}
