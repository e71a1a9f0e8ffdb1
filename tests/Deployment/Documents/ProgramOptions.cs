using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Frontend.Options;
using Microsoft.Extensions.Configuration;

namespace MailCluster.Deployment.Documents;

/// <summary>Reads a deployment's configuration with the program's own loader.</summary>
internal static partial class ProgramOptions
{
    private const string Prefix = "MailCluster__";

    private static readonly HashSet<string> Known =
        [.. ConfigurationLoader.Describe().Select(definition => definition.Key)];

    /// <summary>
    /// Returns the configuration key of an environment variable, or null if there is no such key. For example,
    /// MailCluster__Tls__Certificates__0__KeyFile is Tls.Certificates[].KeyFile.
    /// </summary>
    public static string? KeyOf(string variable)
    {
        if (!variable.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return null;
        }

        var key = Index().Replace(variable[Prefix.Length..], "[]").Replace("__", ".", StringComparison.Ordinal);
        return Known.Contains(key) ? key : null;
    }

    /// <summary>Loads the configuration as <c>serve --config</c> does. The environment overrides the file.</summary>
    /// <exception cref="ConfigurationFaultException">
    /// The program would refuse to start with this configuration.
    /// </exception>
    public static MailClusterOptions Load(string json, IEnumerable<KeyValuePair<string, string>> environment)
    {
        using var stream = new MemoryStream(Encoding.UTF8.GetBytes(json));
        var configuration = new ConfigurationBuilder().AddJsonStream(stream).AddInMemoryCollection(environment
            .Where(pair => pair.Key.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(pair => new KeyValuePair<string, string?>(
                pair.Key.Replace("__", ":", StringComparison.Ordinal), pair.Value))).Build();
        return ConfigurationLoader.Load(configuration, "mailcluster.json", null).Options;
    }

    /// <summary>Returns every port that the node opens, by listener name. The cluster port is named "links".</summary>
    public static IReadOnlyDictionary<string, int> Ports(this MailClusterOptions options)
    {
        var ports = new Dictionary<string, int>();
        foreach (var (_, name, endpoints) in options.Listeners)
        {
            ports[name == "cluster" ? "links" : name] = endpoints.Select(endpoint => endpoint.Port).Distinct().Single();
        }

        return ports;
    }

    [GeneratedRegex("__[0-9]+(?=__|$)")]
    private static partial Regex Index();
}
