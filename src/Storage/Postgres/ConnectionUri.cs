using System.Globalization;
using System.Text.RegularExpressions;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Reads a connection URI of libpq. Npgsql has no parser for it, and <see cref="Uri"/> accepts neither several hosts
/// nor a socket directory.
/// </summary>
internal static partial class ConnectionUri
{
    private const string Encode = "Percent-encode special characters in the password, such as / ? & and @.";

    /// <summary>The driver accepts authentication methods only in this letter case.</summary>
    private static readonly string[] s_methods = ["Password", "MD5", "GSS", "SSPI", "ScramSHA256", "None"];

    /// <summary>The driver's name for each parameter. Null means that a node chooses the value itself.</summary>
    private static readonly Dictionary<string, string?> s_keys = new()
    {
        ["host"] = "Host",
        ["port"] = "Port",
        ["dbname"] = "Database",
        ["user"] = "Username",
        ["password"] = "Password",
        ["passfile"] = "Passfile",
        ["options"] = "Options",
        ["sslmode"] = "SSL Mode",
        ["sslcert"] = "SSL Certificate",
        ["sslkey"] = "SSL Key",
        ["sslpassword"] = "SSL Password",
        ["sslrootcert"] = "Root Certificate",
        ["sslnegotiation"] = "SSL Negotiation",
        ["channel_binding"] = "Channel Binding",
        ["require_auth"] = "Require Auth",
        ["gssencmode"] = "GSS Encryption Mode",
        ["krbsrvname"] = "Kerberos Service Name",
        ["target_session_attrs"] = "Target Session Attributes",
        ["application_name"] = null,
        ["fallback_application_name"] = null,
        ["client_encoding"] = null,
        ["connect_timeout"] = null,
        ["keepalives"] = null,
        ["keepalives_count"] = null,
        ["keepalives_idle"] = null,
        ["keepalives_interval"] = null,
        ["load_balance_hosts"] = null,
        ["tcp_user_timeout"] = null,
    };

    /// <summary>Returns null if the text is not such a URI.</summary>
    /// <exception cref="StoreOpenException">The URI is invalid.</exception>
    public static NpgsqlConnectionStringBuilder? Parse(string text)
    {
        if (Syntax().Match(text) is not { Success: true, Groups: var parts })
        {
            return null;
        }

        // After an unescaped slash in the password, the rest of the password would pass for the database's name.
        if (parts["dbname"].Value.Contains('@', StringComparison.Ordinal))
        {
            throw ConnectionText.Invalid($"the name of the database contains an @. {Encode}");
        }

        var settings = new NpgsqlConnectionStringBuilder();
        SetHosts(settings, parts["hosts"].Value.Split(','));
        foreach (var name in ((string[])["user", "password", "dbname"]).Where(name => parts[name].Length > 0))
        {
            ConnectionText.Set(settings, s_keys[name]!, Uri.UnescapeDataString(parts[name].Value));
        }

        foreach (var (at, pair) in parts["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries).Index())
        {
            SetParameter(settings, pair == "ssl=true" ? "sslmode=require" : pair, at + 1);
        }

        // As in libpq, naming a CA turns verification on.
        if (settings.RootCertificate == "system")
        {
            (settings.RootCertificate, settings.SslMode) = (null, SslMode.VerifyFull);
        }
        else if (settings is { RootCertificate.Length: > 0, SslMode: SslMode.Require })
        {
            settings.SslMode = SslMode.VerifyCA;
        }

        settings.Database ??= settings.Username;
        return settings;
    }

    private static void SetHosts(NpgsqlConnectionStringBuilder settings, string[] hosts)
    {
        if (!hosts.All(Host().IsMatch))
        {
            throw ConnectionText.Invalid($"a host or its port is malformed. {Encode}");
        }

        if (hosts is [var only] && Host().Match(only).Groups is var parts && parts["port"].Success)
        {
            ConnectionText.Set(settings, "Port", parts["port"].Value);
            hosts = [parts["name"].Value];
        }

        settings.Host = Uri.UnescapeDataString(string.Join(',', hosts));
    }

    private static void SetParameter(NpgsqlConnectionStringBuilder settings, string pair, int number)
    {
        if (pair.Split('=', 2) is not [var name, var value] || !s_keys.TryGetValue(name, out var key))
        {
            throw ConnectionText.Invalid(string.Create(
                CultureInfo.InvariantCulture, $"parameter {number} after the ? is not supported. {Encode}"));
        }

        if (key is not null)
        {
            value = Uri.UnescapeDataString(value);
            ConnectionText.Set(settings, key, name switch
            {
                "sslmode" => value.Replace("-", "", StringComparison.Ordinal),
                "require_auth" => s_methods.Aggregate(
                    value.Replace("-", "", StringComparison.Ordinal),
                    static (all, method) => all.Replace(method, method, StringComparison.OrdinalIgnoreCase)),
                _ => value,
            });
        }
    }

    [GeneratedRegex(
        @"^postgres(ql)?://((?<user>[^:/?]*)(:(?<password>[^/?]*))?@)?(?<hosts>[^/?@]*)(/(?<dbname>[^?]*))?"
            + @"(\?(?<query>.*))?$",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Syntax();

    [GeneratedRegex(@"^(?<name>\[[^\]]+\]|[^:\[\]]*)(:(?<port>[0-9]{1,5}))?$")]
    private static partial Regex Host();
}
