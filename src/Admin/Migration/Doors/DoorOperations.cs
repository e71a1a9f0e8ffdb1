using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Doors;
using MailCluster.Shared.Doors;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;
using static System.FormattableString;

namespace MailCluster.Admin.Migration.Doors;

/// <summary>Manages doors. They are the host's alone, because a door receives the passwords of its domain.</summary>
internal sealed class DoorOperations(
    CallerDirectory lookup, DoorStore store, DoorLoginStore logins, DoorUse use, DoorClient client, MoveStore moves,
    NodeQuestions nodes, UpgradeGate gate)
{
    public const int DomainsMax = 1000;

    public async Task<Outcome<DoorsView>> ListAsync(Caller caller, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } refusal)
        {
            return refusal;
        }

        var doors = await store.ListAsync(cancel);
        return new DoorsView(doors.ConvertAll(
            static one => new DoorView(DoorSettings.Of(one.Door), one.Domains, one.FirstDomains)));
    }

    public Task<Outcome<DoorSettings>> GetAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ChangeHost, name, cancel).RunAsync(
            static domain => Task.FromResult<Outcome<DoorSettings>>(
                DoorOf(domain) is { } door ? DoorSettings.Of(door) : Refusal.NotFound("door", domain.Name)));

    public async Task<Outcome<DoorCheckView>> SetAsync(Caller caller, DoorRequest request, CancellationToken cancel)
    {
        var domains = await FindDomainsAsync(caller, request.Domains, cancel);
        if (domains.IsRefused)
        {
            return domains.Refusal;
        }

        var door = DoorSettingRules.Read(request.Door);
        if (door.IsRefused)
        {
            return door.Refusal;
        }

        if (await gate.FindRefusalAsync("A door", cancel) is { } upgrading)
        {
            return Refusal.Upgrading(upgrading);
        }

        var results = await ProbeAsync(door.Value, cancel);
        foreach (var (server, result) in results)
        {
            if (result.Verdict == DoorVerdict.Loop || (result.Verdict != DoorVerdict.Accepted && !request.Force))
            {
                return Refusal.Conflict("The door cannot be used", $"{server}: {result.Detail}");
            }
        }

        var isFirst = !use.HasAny;
        using (Audit(caller, domains.Value, door.Value))
        {
            if (!await store.SetAsync(domains.Value, door.Value, CapabilitiesOf(door.Value, results), cancel))
            {
                return Refusal.Full("Too many doors", $"A host can have {DoorStore.DoorsMax} different doors.");
            }
        }

        await use.RefreshAsync();
        if (results.Values.Any(static result => result.Verdict != DoorVerdict.Accepted))
        {
            caller.Warn(
                "The listeners announce no extension that an old server may lack. Run \"door check\" when all answer.");
        }
        else if (isFirst)
        {
            // Only now do the other nodes show the mark, and a load balancer may lead to them.
            results = await ProbeAsync(door.Value, cancel);
        }

        WarnOfAddresses(caller, door.Value, results);
        return ViewOf(door.Value, results);
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, DoorRemovalRequest request, CancellationToken cancel)
    {
        var found = await FindDomainsAsync(caller, request.Domains, cancel);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var domains = found.Value.FindAll(static domain => domain.Door is not null);
        if (!request.Force && await RequireUnusedAsync(domains, cancel) is { } refusal)
        {
            return refusal;
        }

        if (domains.Count > 0)
        {
            using var audit = Audit(caller, domains, door: null);
            await store.RemoveAsync(domains, cancel);
        }

        await use.RefreshAsync();
        return null;
    }

    /// <summary>Connects to the door's servers, and stores the capabilities that they have now.</summary>
    public Task<Outcome<DoorCheckView>> CheckAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ChangeHost, name, cancel).RunAsync<DoorCheckView>(async domain =>
        {
            if (DoorOf(domain) is not { } door)
            {
                return Refusal.NotFound("door", domain.Name);
            }

            var results = await ProbeAsync(door, cancel);
            WarnOfAddresses(caller, door, results);
            await store.LearnAsync(door, CapabilitiesOf(door, results), cancel);
            await use.RefreshAsync();
            return ViewOf(door, results);
        });

    public Task<Outcome<UserDoorInfo>> GetUserAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).RunAsync<UserDoorInfo>(async user =>
        {
            var door = DoorOf(await lookup.FindDomainAsync(caller, user.DomainName, cancel));

            // A login has recorded its password by the time that it is no longer counted.
            var asked = await nodes.AskAsync(UserDoorInfo.Question, Invariant($"{user.Id.Value}"), cancel);
            var sessions = asked.Answers.Sum(static answer => int.Parse(answer.Text, CultureInfo.InvariantCulture));
            var password = (await logins.FindAsync(user.Id, cancel)).Password.ToString().ToLowerInvariant();
            return new UserDoorInfo(
                door is not null, door?.KeepsPasswords == true, password, sessions, asked.Silent.Count);
        });

    private static Door? DoorOf(DomainRecord? domain) => domain?.Door is { } stored ? Door.FromStored(stored) : null;

    private static AuditScope Audit(Caller caller, List<DomainRecord> domains, Door? door)
    {
        var audit = caller.Audit("domain.door", domains[0]).Set("door", domains[0].Door, door?.Stored);
        foreach (var domain in domains.Skip(1))
        {
            audit.Add("domain.door", domain.Tenant, domain.Name).Set("door", domain.Door, door?.Stored);
        }

        return audit;
    }

    private static DoorCapabilities CapabilitiesOf(Door door, Dictionary<DoorServer, DoorResult> results)
    {
        return new(Of(door.Imap), Of(door.Pop3), Of(door.Sieve));

        ImmutableArray<string>? Of(DoorServer? server) =>
            server is not null && results[server] is { Verdict: DoorVerdict.Accepted } result
                ? result.Capabilities : null;
    }

    private static DoorCheckView ViewOf(Door door, Dictionary<DoorServer, DoorResult> results) => new(
        DoorSettings.Of(door),
        [
            .. results.Select(static one => new DoorServerView(
                one.Key.ToString(), one.Value.Verdict == DoorVerdict.Accepted ? null : one.Value.Detail)),
        ]);

    private async Task<Dictionary<DoorServer, DoorResult>> ProbeAsync(Door door, CancellationToken cancel)
    {
        var outcomes = await use.WithMarkAsync(() => Task.WhenAll(
            door.Servers.Select(server => client.RunAsync(door, server, login: null, use.Mark, cancel))));
        return door.Servers.Zip(outcomes.Select(static outcome => outcome.Conclusion)).ToDictionary();
    }

    private static void WarnOfAddresses(Caller caller, Door door, Dictionary<DoorServer, DoorResult> results)
    {
        foreach (var (server, result) in results)
        {
            if (door.ClientAddress == ClientAddressTransfer.Xclient
                && result is { Verdict: DoorVerdict.Accepted, TakesClientAddress: false })
            {
                caller.Warn(
                    $"{server} does not take the addresses of clients, so one client's wrong passwords can delay all "
                    + "logins. Add the nodes to Dovecot's login_trusted_networks.");
            }
        }
    }

    private async Task<Outcome<List<DomainRecord>>> FindDomainsAsync(
        Caller caller, IReadOnlyList<string> names, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } refusal)
        {
            return refusal;
        }

        if (names.Count is 0 or > DomainsMax)
        {
            return Refusal.Invalid("The list of domains", $"Name 1 to {DomainsMax} domains at a time.");
        }

        List<DomainRecord> domains = [];
        foreach (var name in names)
        {
            if (await lookup.FindDomainAsync(caller, name, cancel) is not { } domain)
            {
                return Refusal.NotFound("domain", name);
            }

            domains.Add(domain);
        }

        return domains.DistinctBy(static domain => domain.Id).ToList();
    }

    private async Task<Refusal?> RequireUnusedAsync(List<DomainRecord> domains, CancellationToken cancel)
    {
        foreach (var domain in domains)
        {
            var users = await moves.CountRelayedAsync(domain.Id, cancel);
            if (users > 0)
            {
                return Refusal.Conflict(
                    "Users are still at the old server",
                    Invariant($"Users of {domain.Name} who could no longer log in: {users}. ")
                    + "Finish or cancel their move, or force the removal.");
            }
        }

        return null;
    }
}
