using System.Buffers.Binary;
using System.Net;

namespace MailCluster.LoadTest.Scenarios;

/// <summary>
/// Divides a scenario's connections and source addresses among its parts. Rates and users stay as they are, because
/// <see cref="ArrivalProcess"/> and <see cref="Clients.Population"/> pick a part's own.
/// </summary>
internal static class ScenarioShare
{
    public static Scenario Of(Scenario whole, RunPart part)
    {
        if (part.Count == 1)
        {
            return whole;
        }

        if (Faults(whole, part.Count).ToArray() is [_, ..] faults)
        {
            throw new LoadFaultException([$"The scenario cannot be divided into {part.Count} parts:", .. faults]);
        }

        var sources = whole.Sources;
        return whole with
        {
            Concurrency = part.ShareOf(whole.Concurrency),
            Sources = new SourcePlan(
                Add(sources.First, part.OffsetIn(sources.Addresses)), part.ShareOf(sources.Addresses),
                Add(sources.ProxiedFirst, part.OffsetIn(sources.Proxied)), part.ShareOf(sources.Proxied)),
            Clients =
            [
                .. whole.Clients.Select(client => client with
                {
                    Count = part.ShareOf(client.Count),
                    InFlightMax = part.ShareOf(client.InFlightMax),
                }),
            ],
        };
    }

    /// <summary>Describes a part in words. The whole scenario needs none.</summary>
    public static IEnumerable<string> Explain(Scenario whole, RunPart part)
    {
        if (part.Count == 1)
        {
            yield break;
        }

        var sources = Of(whole, part).Sources;
        yield return FormattableString.Invariant(
            $"Part {part.Index} plays 1/{part.Count} of these clients, with {part.ShareOf(whole.Users.Count):N0} of the users.");
        if (sources.Addresses > 0)
        {
            yield return FormattableString.Invariant(
                $"Its connections come from {sources.Addresses:N0} addresses, starting at {sources.First}.");
        }
    }

    /// <summary>Each part needs at least one of each of these, unless the scenario uses none.</summary>
    private static IEnumerable<string> Faults(Scenario whole, int parts)
    {
        List<(string Name, int Total)> shared =
        [
            ("\"count\" in \"users\"", whole.Users.Count),
            ("\"addresses\" in \"sources\"", whole.Sources.Addresses),
            ("\"proxied\" in \"sources\"", whole.Sources.Proxied),
            ("\"concurrency\"", whole.Concurrency),
        ];
        foreach (var client in whole.Clients)
        {
            if (client.Arrivals is not null)
            {
                shared.Add(($"\"count\" of {client.Name}", client.Count));
                shared.Add(($"\"inFlightMax\" of {client.Name}", client.InFlightMax));
            }

            if (client.Tenant > 0)
            {
                var users = (whole.Users.Count - client.Tenant + whole.Users.Tenants) / whole.Users.Tenants;
                shared.Add(($"The number of users in the tenant of {client.Name}", users));
            }
        }

        return shared
            .Where(item => item.Total > 0 && item.Total < parts)
            .Select(item => $"  {item.Name} is {item.Total}, but each part needs at least one.");
    }

    private static IPAddress Add(IPAddress first, int offset)
    {
        var bytes = first.GetAddressBytes();
        BinaryPrimitives.WriteUInt32BigEndian(bytes, BinaryPrimitives.ReadUInt32BigEndian(bytes) + (uint)offset);
        return new IPAddress(bytes);
    }
}
