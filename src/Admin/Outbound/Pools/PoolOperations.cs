using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.SendingLimits;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Admin.Outbound.Pools;

/// <summary>Manages the pools of source addresses. <see cref="SendingOperations"/> assigns them.</summary>
internal sealed class PoolOperations(SourcePoolStore store, PoolNodes nodes, OutboundOptions options)
{
    /// <summary>A whole /24 network fits. The list travels with each transfer that another node runs.</summary>
    public const int AddressesPerPoolMax = 256;

    private const int NameLengthMax = 63;
    private const int UsersShownMax = 20;

    /// <summary>IPv4 addresses from 224.0.0.0 on are multicast or reserved.</summary>
    private const int MulticastFirstByte = 224;

    public static bool IsName(string name) =>
        name is { Length: > 0 and <= NameLengthMax } and not (SendingSetting.None or SendingText.Inherit)
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '-' or '_' or '.');

    public async Task<Outcome<Page<PoolView>>> ListAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadHost) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var pools = (await store.ListAsync(cancellationToken))
            .Where(pool => string.CompareOrdinal(pool.Name, page.After) > 0).Take(page.RowsToRead);
        return page.Of(await ViewAsync([.. pools], cancellationToken), static view => view, static view => view.Name);
    }

    public async Task<Outcome<string[]>> ListNamesAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var pools = await store.ListAsync(cancellationToken);
        return pools.Select(static pool => pool.Name).ToArray();
    }

    public async Task<Outcome<PoolView>> FindAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (await FindAsync(name, cancellationToken) is not { } pool)
        {
            return Refusal.NotFound("pool", name);
        }

        return (await ViewAsync([pool], cancellationToken))[0];
    }

    /// <summary>Adds a pool or replaces its addresses. An address may be added before a node has it.</summary>
    public async Task<Outcome<PoolView>> SetAsync(
        Caller caller, string name, NewPool request, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var parsed = Parse(name.ToLowerInvariant(), request);
        if (parsed.IsRefused)
        {
            return parsed.Refusal;
        }

        var pool = parsed.Value;
        var old = await FindAsync(name, cancellationToken);
        if (pool != old)
        {
            using var audit = caller.Audit("pool.set", null, pool.Name).Set("addresses", TextOf(old), TextOf(pool));
            var change = await store.SetAsync(pool, cancellationToken);
            var refusal = Refusal.From(
                change, "pool", name, $"All pools together can have {SourcePoolStore.AddressesMax} addresses.");
            if (refusal is not null)
            {
                return refusal;
            }
        }

        return (await ViewAsync([pool], cancellationToken))[0];
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (await FindAsync(name, cancellationToken) is not { } pool)
        {
            return Refusal.NotFound("pool", name);
        }

        var user = (await store.ListAssignmentsAsync(pool.Name, 1, cancellationToken)).FirstOrDefault();
        using var audit = caller.Audit("pool.remove", null, pool.Name).Set("addresses", TextOf(pool), null);
        return Refusal.From(
            await store.RemoveAsync(pool.Name, cancellationToken), "pool", name,
            $"The pool is assigned to {user?.Owner ?? "a tenant or domain"}. Remove its assignments first.",
            ErrorCodes.InUse);
    }

    private static string[]? TextOf(SourcePool? pool) =>
        pool?.Addresses.Select(static one => $"{one.Address}={one.HeloName}").ToArray();

    private static Outcome<SourcePool> Parse(string name, NewPool request)
    {
        if (!IsName(name))
        {
            return Refusal.Invalid(
                "The name",
                $"Use up to {NameLengthMax} letters, digits, dots and hyphens. \"none\" and \"inherit\" are reserved.");
        }

        if (request.Addresses.Count is 0 or > AddressesPerPoolMax || request.Addresses.Any(static one => one is null))
        {
            return Refusal.Invalid("The list of addresses", $"Give 1 to {AddressesPerPoolMax} addresses.");
        }

        var sources = new SortedDictionary<string, SourceAddress>(StringComparer.Ordinal);
        foreach (var (text, helo) in request.Addresses)
        {
            if (ParseAddress(text.Trim()) is not { } address)
            {
                return Refusal.Invalid(
                    "The list of addresses",
                    $"\"{text}\" is not a single unicast IP address. Write it as 192.0.2.10 or 2001:db8::10.");
            }

            var heloName = helo.Trim().TrimEnd('.');
            if (!IsFullyQualified(heloName))
            {
                return Refusal.Invalid(
                    "The list of addresses",
                    $"{address} needs a fully qualified HELO name, as in {address}=mail.example.org.");
            }

            if (!sources.TryAdd(address.ToString(), new(address, DomainName.ToAscii(heloName))))
            {
                return Refusal.Invalid("The list of addresses", $"{address} is listed twice.");
            }
        }

        return new SourcePool(name, [.. sources.Values]);
    }

    private static bool IsFullyQualified(string name) =>
        name.Contains('.') && MailAddressText.DomainFault(name) is null && !IPAddress.TryParse(name, out _);

    /// <summary>Refuses forms such as "10.1" and "010.0.0.1", which the parser would read as other addresses.</summary>
    private static IPAddress? ParseAddress(string text)
    {
        var withoutBrackets = text is ['[', .. var inner, ']'] ? inner : text;
        if (!IPAddress.TryParse(withoutBrackets, out var address))
        {
            return null;
        }

        if (address.AddressFamily == AddressFamily.InterNetwork)
        {
            var isCanonical = address.ToString() == text;
            var isUnicast = address.GetAddressBytes()[0] is > 0 and < MulticastFirstByte;
            return isCanonical && isUnicast ? address : null;
        }

        var isUsableSource = !address.Equals(IPAddress.IPv6Any)
            && address is { IsIPv6Multicast: false, IsIPv6LinkLocal: false, IsIPv4MappedToIPv6: false, ScopeId: 0 };
        var hasPort = text.Contains("]:", StringComparison.Ordinal);
        return isUsableSource && !hasPort ? address : null;
    }

    private async Task<SourcePool?> FindAsync(string name, CancellationToken cancellationToken) =>
        (await store.ListAsync(cancellationToken))
        .FirstOrDefault(pool => pool.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private async Task<ImmutableArray<PoolView>> ViewAsync(SourcePool[] pools, CancellationToken cancellationToken)
    {
        var (having, silent) = await nodes.AskAsync(pools, cancellationToken);
        var views = ImmutableArray.CreateBuilder<PoolView>();
        foreach (var pool in pools)
        {
            var addresses = pool.Addresses.Select(one => new PoolAddressView(
                one.Address.ToString(), one.HeloName, [.. having[one.Address.ToString()]])).ToList();
            var uses = await store.ListAssignmentsAsync(pool.Name, UsersShownMax, cancellationToken);
            var owners = uses.Select(static use => use.IsForForwards ? $"{use.Owner} (forwards)" : use.Owner);
            var count = await store.CountAssignmentsAsync(pool.Name, cancellationToken);
            views.Add(new(pool.Name, addresses, [.. owners], count, ProblemOf(addresses, silent)));
        }

        return views.DrainToImmutable();
    }

    private string? ProblemOf(List<PoolAddressView> addresses, string[] silent)
    {
        string[] missing = [.. addresses.Where(static one => one.Nodes.Count == 0).Select(static one => one.Address)];
        if (missing.Length == 0)
        {
            return null;
        }

        var problem = $"No running node can send from {string.Join(", ", missing)}. ";
        problem += missing.Length == addresses.Count
            ? "The pool's mail waits in the queue until a node has one of its addresses."
            : "The pool's other addresses are used.";
        if (!options.IsOn)
        {
            problem += " Outbound.Enabled is false.";
        }

        if (silent.Length > 0)
        {
            problem += $" These nodes did not answer: {string.Join(", ", silent)}.";
        }

        return problem;
    }
}
