using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Autoconfig;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Remote.Routing;
using RouteOptions = MailCluster.Remote.Routing.RouteOptions;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>Finds the server of a user's old address.</summary>
internal sealed class OldServerOperations(
    CallerDirectory lookup, OldMailOperations imports, OldMailOptions options, RouteOptions routes, IDnsLookup dns,
    StsHttpSource trust, PublicEndpoints endpoints, TimeProvider time)
{
    /// <summary>The user waits for the search, and the web servers of many domains never answer.</summary>
    private static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(10);

    private readonly ImapLocator _locator = new(
        new GuardedHttp(options with { Timeout = SearchTime }, routes, dns, trust, time), dns,
        endpoints.HostNames.Concat(endpoints.OtherNames));

    private readonly TenantSlots _slots = new(perTenantMax: 4, totalMax: 64);

    public static Refusal NotFound { get; } = Refusal.Invalid(
        "The server", "The old server was not found. Enter its name, which your old provider's help pages give.");

    public static Refusal Microsoft { get; } = Refusal.Invalid(
        "The old address",
        "Microsoft does not accept passwords for this. Ask your provider here to import the mail for you.");

    /// <summary>Returns the provider of a server that a user has entered, or null.</summary>
    public static KnownProvider? ProviderOf(string server) => KnownProvider.OfHost(server.Split(':')[0].TrimEnd('.'));

    public Task<Outcome<OldServerView>> FindAsync(
        Caller caller, string address, string oldAddress, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancel).RunAsync<OldServerView>(async user =>
        {
            if (await imports.CheckAsync(caller, address, cancel) is { } refusal)
            {
                return refusal;
            }

            if (ClientAddress.Parse(oldAddress) is not { Address: var old })
            {
                return Refusal.Invalid("The old address", "Enter a whole address, such as ann@example.com.");
            }

            if (!_slots.TryEnter(user.Tenant))
            {
                return new Refusal(
                    RefusalKind.Busy, "Too many searches", "Try again in a minute, or enter the server.");
            }

            try
            {
                return View(await _locator.FindAsync(old, cancel), old);
            }
            finally
            {
                _slots.Leave(user.Tenant);
            }
        });

    private static OldServerView View(LocatedServer? found, string oldAddress)
    {
        if (found is null)
        {
            return new(null, oldAddress, NeedsConfirmation: false, Provider: null);
        }

        return new(
            FormattableString.Invariant($"{found.Host}:{found.Port}"), found.LoginOf(oldAddress),
            found.NeedsConfirmation, KnownProvider.OfHost(found.Host)?.Name)
        {
            LoginPattern = found.LoginPattern,
        };
    }
}
