using System.Collections.Immutable;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Options;

/// <summary>A valid configuration, with its warnings.</summary>
/// <param name="Advice">Warnings about values that are allowed but not recommended.</param>
/// <param name="NotInForce">The settings that are set but have no effect, each with what it requires.</param>
/// <param name="DefaultsNotInForce">The settings that are not set and whose defaults have no effect yet.</param>
public sealed record LoadedConfiguration(
    MailClusterOptions Options,
    ImmutableArray<string> Advice,
    ImmutableArray<(string Path, string Waits)> NotInForce,
    ImmutableArray<string> DefaultsNotInForce)
{
    internal ConfigurationValues Values { get; init; } = ConfigurationValues.None;

    internal ImmutableArray<GivenSetting> Given { get; init; } = [];
}

/// <summary>
/// Loads the configuration file and then the environment. Unknown keys and invalid values are errors.
/// </summary>
public static class ConfigurationLoader
{
    private const string Root = "MailCluster";

    /// <param name="file">The configuration file, or null to use only the defaults and the environment.</param>
    /// <param name="dataDirectory">Overrides Node.DataDirectory.</param>
    /// <exception cref="ConfigurationFaultException">The configuration is invalid. All errors are reported.</exception>
    public static LoadedConfiguration Load(string? file, string? dataDirectory = null)
    {
        var builder = new ConfigurationBuilder();
        if (file is not null)
        {
            var full = Path.GetFullPath(file);
            try
            {
                var json = SavedJson.Read(File.ReadAllBytes(full), out var misreadLine);
                if (misreadLine > 0)
                {
                    throw new ConfigurationFaultException(
                        [new($"{full}, line {misreadLine}", null,
                            "contains characters that are not UTF-8: save the file as UTF-8")]);
                }

                using var stream = new MemoryStream(json);
                builder.AddJsonStream(stream);
                return Load(builder.AddEnvironmentVariables().Build(), full, dataDirectory);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                throw new ConfigurationFaultException([new(full, null, $"cannot be read: {exception.Message}")]);
            }
            catch (Exception exception) when (exception is FormatException or System.Text.Json.JsonException)
            {
                var reason = exception.InnerException?.Message ?? exception.Message;

                // After a misspelled true, false or null, the parser quotes the rest of the file, with its secrets.
                if (reason.LastIndexOf(" is an invalid JSON literal", StringComparison.Ordinal) is > 0 and var end)
                {
                    reason = $"A value{reason[end..]}";
                }

                throw new ConfigurationFaultException(
                    [new(full, null, $"is not JSON (comments and trailing commas are allowed): {reason}")]);
            }
        }

        return Load(builder.AddEnvironmentVariables().Build(), null, dataDirectory);
    }

    /// <summary>Returns the definition of every key, in the order in which they are read.</summary>
    public static ImmutableArray<OptionDefinition> Describe()
    {
        var reading = new OptionReading(describes: true);
        _ = MailClusterOptions.Read(new OptionReader(null, Root, "", reading), "localhost", null);
        return [.. reading.Definitions];
    }

    /// <exception cref="ConfigurationFaultException">The configuration is invalid.</exception>
    internal static LoadedConfiguration LoadValues(ConfigurationValues values, string? dataDirectory) => Load(
        new ConfigurationBuilder().AddInMemoryCollection(
            values.ByPath.Select(static value => KeyValuePair.Create($"{Root}:{value.Key}", value.Value))).Build(),
        null, dataDirectory);

    internal static LoadedConfiguration Load(IConfigurationRoot configuration, string? file, string? dataDirectory)
    {
        var reading = new OptionReading(describes: false);
        if (file is not null)
        {
            CheckRoot(configuration, reading);
        }

        var node = OptionNode.From(configuration.GetSection(Root), Root);
        var reader = new OptionReader(node, Root, "", reading);
        var options = MailClusterOptions.Read(reader, Environment.MachineName, dataDirectory);
        reader.End();
        CheckListeners(options, reading);
        CheckTls(options, reading);
        CheckCluster(options, reading);
        if (reading.Faults.Count > 0)
        {
            throw new ConfigurationFaultException(reading.Faults);
        }

        var given = reading.Given.Select(entry => entry.Definition).ToHashSet();
        return new(
            options, [.. reading.Advice], [.. Unbuilt(reading, options.Store.Kind)],
            [.. Frontend.Options.NotInForce.Keys.Select(entry => entry.Key).Where(key => !given.Contains(key))])
        {
            Values = ConfigurationValues.Of(node),
            Given = [.. reading.Given],
        };
    }

    /// <summary>
    /// Rejects top-level keys other than "MailCluster" in the file. The environment may contain others.
    /// </summary>
    private static void CheckRoot(IConfigurationRoot configuration, OptionReading reading)
    {
        foreach (var key in configuration.Providers.First().GetChildKeys([], null)
            .Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (!key.Equals(Root, StringComparison.OrdinalIgnoreCase))
            {
                reading.Faults.Add(new(key, null, $"unknown key; known here: {Root}"));
            }
        }
    }

    private static void CheckListeners(MailClusterOptions options, OptionReading reading)
    {
        var addresses = new Dictionary<System.Net.IPEndPoint, string>();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, name, endpoints) in options.Listeners)
        {
            if (!names.Add(name))
            {
                reading.Faults.Add(
                    new($"{Root}:{key[..^"Endpoint".Length]}Name", name, "a name that no other listener has"));
            }

            foreach (var endpoint in endpoints)
            {
                if (endpoint.Port != 0 && !addresses.TryAdd(endpoint, key))
                {
                    reading.Faults.Add(new($"{Root}:{key}", endpoint.ToString(),
                        $"an address and port that no other listener has; {Root}:{addresses[endpoint]} has it"));
                }
            }
        }
    }

    private static void CheckTls(MailClusterOptions options, OptionReading reading)
    {
        var needs = options.Smtp.Bindings.Any(binding => binding.Tls != BindingTls.None)
            || options.Pop3.Bindings.Concat(options.Imap.Bindings).Concat(options.Sieve.Bindings)
                .Any(binding => binding.Tls != BindingTls.None)
            || options.Web.Bindings.Any(binding => binding.Tls != WebTls.None);
        if (needs && options.Tls.Certificates.IsEmpty && !options.Tls.SelfSignedFallback)
        {
            reading.Faults.Add(new($"{Root}:Tls:Certificates", null,
                "listeners with TLS need a certificate; add one, set SelfSignedFallback to true, or set Tls to None on "
                + "every listener"));
        }
    }

    /// <summary>Checks the settings that a cluster requires, if the store is PostgreSQL.</summary>
    private static void CheckCluster(MailClusterOptions options, OptionReading reading)
    {
        if (options.Store.Kind != StoreKind.PostgreSql)
        {
            return;
        }

        if (options.Store.ConnectionString.Length == 0)
        {
            reading.Faults.Add(new($"{Root}:Store:ConnectionString", null,
                "a PostgreSQL connection string, such as "
                + "\"Host=db1,db2;Database=mailcluster;Username=mailcluster;Password=…\""));
        }

        if (options.AdvertisedAddress is not { } address)
        {
            reading.Faults.Add(new($"{Root}:Node:AdvertisedAddress", options.Node.AdvertisedAddress,
                "the host:port at which other nodes reach this node; required unless Cluster.Endpoint has a specific "
                + "address and port"));
        }
        else if (!HostAndPort.TryParse(address, out _, out _))
        {
            reading.Faults.Add(
                new($"{Root}:Node:AdvertisedAddress", address, "host:port, IPv6 in brackets: \"mx1.example.test:7000\""));
        }

        foreach (var (key, file) in (ReadOnlySpan<(string, string?)>)[
            ("CertificateFile", options.Cluster.CertificateFile), ("KeyFile", options.Cluster.KeyFile),
            ("CaFile", options.Cluster.CaFile)])
        {
            if (options.Cluster.MutualTls && file is null)
            {
                reading.Faults.Add(new($"{Root}:Cluster:{key}", null,
                    "a file path is required when MutualTls is true"));
            }
        }
    }

    private static IEnumerable<(string Path, string Waits)> Unbuilt(OptionReading reading, StoreKind store)
    {
        var seen = new HashSet<string>();
        foreach (var (definition, node) in reading.Given)
        {
            var path = node.Path;

            // Report only the outermost path: for a list, the list itself and not each element.
            if (NotInForce.Find(definition, store) is { } entry && seen.Add(path) && !Covers(path))
            {
                yield return (path, entry.Waits);
            }
        }

        bool Covers(string path)
        {
            for (var colon = path.LastIndexOf(':'); colon > 0; colon = path.LastIndexOf(':', colon - 1))
            {
                if (seen.Contains(path[..colon]))
                {
                    return true;
                }
            }

            return false;
        }
    }
}
