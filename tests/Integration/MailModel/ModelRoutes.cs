using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace MailCluster.Integration.MailModel;

/// <summary>A place that mail for an address can reach.</summary>
/// <param name="Address">The address without quotes.</param>
/// <param name="Forwarders">The tenants whose aliases, forwarding or scripts lead here. Empty if none does.</param>
/// <param name="Mailbox">The user, or null for a remote server or relay host.</param>
internal sealed record Destination(string Address, ImmutableList<ModelTenant> Forwarders, ModelUser? Mailbox = null)
{
    public bool IsRelayed { get; init; }

    /// <summary>The users whose forwarding or scripts lead here, in order.</summary>
    public ImmutableList<ModelUser> Via { get; init; } = [];

    public ModelUser? LastUser => Via.IsEmpty ? null : Via[^1];

    /// <summary>The user whose sender list applies to this copy, and whose Junk folder takes it.</summary>
    public ModelUser? Keeper => Mailbox ?? LastUser;

    /// <summary>The number of scripts that redirect the message on the way here.</summary>
    public int Redirects { get; init; }

    public bool IsRedirected => Redirects > 0;

    public override string ToString() =>
        $"{string.Join(" -> ", Via.Select(user => user.Address).Append(Address))} ({Redirects} redirects)";
}

/// <summary>Routing and ownership as the manual describes them. It uses none of the product's code.</summary>
internal sealed partial class ModelRoutes(ModelHost host, bool isSecondRound = false)
{
    /// <summary>The tenant whose main domain has its MX elsewhere, or null.</summary>
    public ModelTenant? Departed { get; init; }

    /// <summary>The mail of <see cref="Departed"/> itself follows the MX too.</summary>
    public bool IsRemote { get; init; }

    /// <summary>The forwards of these users to other mailboxes wait in the queue, and are routed from there.</summary>
    public ModelUser[] HeldBack { get; init; } = [];

    /// <summary>The domain of <see cref="Departed"/> is local for the client that names the recipient.</summary>
    public bool StaysLocal { get; init; }

    /// <summary>Locked users keep a copy of all that they forward.</summary>
    public ModelUser[] Locked { get; init; } = [];

    public static string DomainOf(string address) => address[(address.LastIndexOf('@') + 1)..];

    /// <summary>Removes the quoting of RFC 5321 §4.1.2. Returns null if the address breaks that grammar.</summary>
    public static string? Unquote(string address) => MailboxSyntax().Match(address) switch
    {
        { Success: false } => null,
        var match when match.Groups["quoted"].Success =>
            $"{QuotedPair().Replace(match.Groups["quoted"].Value, "$1")}@{DomainOf(address)}",
        _ => address,
    };

    /// <summary>Returns an address of the admin API, which may or may not be quoted, without quotes.</summary>
    public static string Plain(string address) => Unquote(address) ?? address;

    public static string WithoutTag(string address) => Tag().Replace(address, "@");

    /// <summary>Follows aliases and forwarding.</summary>
    public IEnumerable<Destination> Expand(string address) => Expand(Unquote(address)!, [], owner: null);

    /// <summary>Follows aliases, forwarding, and the redirects of scripts.</summary>
    public IEnumerable<Destination> Reach(string address) => Expand(address).SelectMany(found => Follow(found, []));

    /// <summary>Follows the scripts of a mailbox, without its user's forwarding.</summary>
    public IEnumerable<Destination> ReachFrom(ModelUser user) => Follow(new(user.Address, [], user), []);

    /// <summary>Follows one redirect of a script in the mailbox.</summary>
    public IEnumerable<Destination> Redirect(Destination from, string target) =>
        Expand(target, from.Forwarders.Add(from.Mailbox!.Tenant), owner: null).Select(
            next => next with { Redirects = from.Redirects + 1, Via = [.. from.Via, from.Mailbox, .. next.Via] });

    /// <summary>Forwarding and the aliases of other tenants neither give nor take the right to an address.</summary>
    /// <param name="asMember">False if the user's shared mailbox is suspended.</param>
    public bool MayUse(ModelUser user, string address, bool asMember = true) => address.Length == 0
        || address == user.Grant || Owns(user, address)
        || (asMember && user.SendsAs is { } shared && Owns(shared, address));

    public bool Owns(ModelUser user, string address) =>
        Expand(address, [], user.Tenant).Any(found => found.Mailbox == user);

    private IEnumerable<Destination> Follow(Destination found, ImmutableHashSet<ModelUser> visited)
    {
        if (found.Mailbox is not { } user || visited.Contains(user))
        {
            return [found];
        }

        List<string> targets = user.Tenant.HasArchive ? [user.Tenant.Archive] : [];
        if (user.Script is ModelScript.Redirect or ModelScript.RedirectCopy)
        {
            targets.Add(user.ScriptAddress);
        }

        return targets.SelectMany(target => Redirect(found, target))
            .SelectMany(next => Follow(next, visited.Add(user))).Prepend(found);
    }

    /// <param name="owner">If set, only this tenant's aliases are followed, and no user's forwarding.</param>
    /// <param name="listedIn">The domain of the alias or user that lists the address, unless the copy waits.</param>
    private IEnumerable<Destination> Expand(
        string address, ImmutableList<ModelTenant> way, ModelTenant? owner, string? listedIn = null)
    {
        string domain = DomainOf(address), local = address[..^(domain.Length + 1)], name = local.Split('+')[0];
        if (host.TenantOfDomain(domain) is not { } tenant || (owner is not null && tenant != owner))
        {
            return [new(address, way)];
        }

        bool isPassedOnHere = IsRemote ? listedIn == domain : way is [.., var last] && last == tenant;
        if (domain == Departed?.Domain && !(way.IsEmpty ? StaysLocal : isPassedOnHere))
        {
            return [new(address, way)];
        }

        IEnumerable<Destination> Targets(IEnumerable<string> listed, bool waits = false) => listed.SelectMany(target =>
            target == $"{name}@{domain}"
                ? [new Destination(target, way.Add(tenant)) { IsRelayed = true }]
                : Expand(target, way.Add(tenant), owner, waits ? null : domain));

        if (domain == tenant.WildcardDomain)
        {
            return Targets([$"{local}@{tenant.WildcardTarget}"]);
        }

        if (tenant.Users.Find(user => user.Name == name) is { } user)
        {
            if (isSecondRound && owner is null && user.WillBeRelayed)
            {
                return [new(address, way) { IsRelayed = true }];
            }

            Destination mailbox = new(user.Address, way, user);
            IEnumerable<Destination> forwards = Targets(user.Forwards, HeldBack.Contains(user))
                .Select(found => found with { Via = found.Via.Insert(0, user) });
            bool keepsCopy = user.KeepsCopy || Locked.Contains(user);
            return owner is not null ? [mailbox] : keepsCopy ? forwards.Append(mailbox) : forwards;
        }

        if (tenant.Aliases.TryGetValue(name, out string[]? targets) || tenant.Aliases.TryGetValue("*", out targets))
        {
            return Targets(targets);
        }

        return tenant.HasRelayHost ? [new(address, way) { IsRelayed = true }] : [];
    }

    [GeneratedRegex("""
        ^(?:"(?<quoted>(?:[^"\\]|\\.)*)"|[-\w!#$%&'*+/=?^`{|}~]+(?:\.[-\w!#$%&'*+/=?^`{|}~]+)*)@[-a-z0-9.]+$
        """)]
    private static partial Regex MailboxSyntax();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex QuotedPair();

    [GeneratedRegex(@"\+\w+@")]
    private static partial Regex Tag();
}
