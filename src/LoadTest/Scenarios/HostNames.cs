using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace MailCluster.LoadTest.Scenarios;

/// <summary>Resolves the host names of targets. This happens once, so DNS is no part of any latency.</summary>
internal static class HostNames
{
    public delegate Task<IPAddress[]> Lookup(string host, CancellationToken cancellationToken);

    /// <summary>Parses name:port. Returns null for anything else, including an address.</summary>
    public static DnsEndPoint? Parse(string text)
    {
        if (text.Split(':') is not [var host, var digits]
            || !ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            return null;
        }

        var isName = Uri.CheckHostName(host) == UriHostNameType.Dns && host.Any(char.IsLetter);
        return isName && port > 0 && host.Length < 255 ? new DnsEndPoint(host, port) : null;
    }

    /// <summary>Returns the host name that the scenario gave for a service, or null if it gave an address.</summary>
    public static string? HostOf(Target target, string key) =>
        target.Names?.GetValueOrDefault(key) is { } text ? Parse(text)!.Host.TrimEnd('.') : null;

    /// <summary>Reads an option's address:port or name:port, and returns its first address.</summary>
    public static async Task<IPEndPoint?> EndpointAsync(
        string option, string? text, CancellationToken cancellationToken)
    {
        if (text is null)
        {
            return null;
        }

        if (IPEndPoint.TryParse(text, out var endpoint))
        {
            return endpoint;
        }

        var name = Parse(text)
            ?? throw new LoadFaultException($"{option}: \"{text}\" is not address:port or name:port.");
        var addresses = await AddressesAsync(option, name.Host, Dns.GetHostAddressesAsync, cancellationToken);
        return new IPEndPoint(addresses[0], name.Port);
    }

    /// <summary>Fills in the endpoints. A name with several addresses gives one target for each.</summary>
    public static async Task<ImmutableArray<Target>> ResolveAsync(
        IEnumerable<Target> targets, Lookup lookup, CancellationToken cancellationToken)
    {
        var hosts = new Dictionary<string, IPAddress[]>(StringComparer.OrdinalIgnoreCase);
        var resolved = ImmutableArray.CreateBuilder<Target>();
        foreach (var target in targets)
        {
            var services = new Dictionary<string, IPEndPoint[]>();
            foreach (var (key, text) in target.Names ?? ImmutableDictionary<string, string>.Empty)
            {
                var name = Parse(text)!;
                if (!hosts.TryGetValue(name.Host, out var addresses))
                {
                    addresses = await AddressesAsync($"\"{key}\" in \"targets\"", name.Host, lookup, cancellationToken);
                    hosts.Add(name.Host, addresses);
                }

                services[key] = [.. addresses.Select(address => new IPEndPoint(address, name.Port))];
            }

            var copies = services.Values.Select(endpoints => endpoints.Length).DefaultIfEmpty(1).Max();
            resolved.AddRange(Enumerable.Range(0, copies).Select(copy => CopyOf(target, services, copy)));
        }

        return resolved.ToImmutable();
    }

    private static Target CopyOf(Target target, Dictionary<string, IPEndPoint[]> services, int copy)
    {
        IPEndPoint? Pick(string key) => services.TryGetValue(key, out var all) ? all[copy % all.Length] : null;

        return target with
        {
            Smtp = Pick("smtp") ?? target.Smtp,
            Submission = Pick("submission") ?? target.Submission,
            Submissions = Pick("submissions") ?? target.Submissions,
            Pop3 = Pick("pop3") ?? target.Pop3,
            Pop3s = Pick("pop3s") ?? target.Pop3s,
            Imap = Pick("imap") ?? target.Imap,
            Imaps = Pick("imaps") ?? target.Imaps,
            Jmap = Pick("jmap") ?? target.Jmap,
        };
    }

    /// <summary>Prefers IPv4, because the source addresses are IPv4. Sorts, so that all generators agree.</summary>
    private static async Task<IPAddress[]> AddressesAsync(
        string what, string host, Lookup lookup, CancellationToken cancellationToken)
    {
        IPAddress[] all;
        try
        {
            all = await lookup(host, cancellationToken);
        }
        catch (SocketException exception)
        {
            throw new LoadFaultException($"{what}: the name {host} cannot be resolved: {exception.Message}.");
        }

        if (all.Length == 0)
        {
            throw new LoadFaultException($"{what}: the name {host} has no address.");
        }

        var hasIPv4 = all.Any(address => address.AddressFamily == AddressFamily.InterNetwork);
        var usable = all.Where(address => !hasIPv4 || address.AddressFamily == AddressFamily.InterNetwork);
        return [.. usable.Distinct().OrderBy(address => address.ToString(), StringComparer.Ordinal)];
    }
}
