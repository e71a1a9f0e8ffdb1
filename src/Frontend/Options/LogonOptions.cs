using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Profiles;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Options;

/// <param name="Realm">A Kerberos realm or an NTLM domain. Case is ignored.</param>
/// <param name="Domain">The mail domain of its users.</param>
public sealed record RealmOptions(string Realm, string Domain)
{
    internal static RealmOptions Read(OptionReader reader)
    {
        foreach (var key in (ReadOnlySpan<string>)["Realm", "Domain"])
        {
            if (!reader.IsSet(key))
            {
                reader.Fault(key, "a name (this setting is required)");
            }
        }

        return new(
            reader.Text("Realm", "",
                "A Kerberos realm (\"CORP.EXAMPLE\") or an NTLM domain (\"CORP\"). Case is ignored.",
                "none (required)"),
            reader.Text("Domain", "", "The mail domain of the realm's users.", "none (required)"));
    }
}

/// <summary>The authentication settings (the Accounts section).</summary>
/// <param name="NtlmUserFile">If null, the file in NTLM_USER_FILE is used.</param>
/// <param name="KerberosKeytabFile">If null, the file in KRB5_KTNAME is used.</param>
public sealed record LogonOptions(
    int ScramIterations, int MaxCachedLogons, string? NtlmUserFile, string? KerberosKeytabFile,
    ImmutableArray<RealmOptions> Realms)
{
    public RealmMap RealmMap => new(Realms.Select(entry => KeyValuePair.Create(entry.Realm, entry.Domain)));

    /// <summary>Null means that failures are not counted per IP address.</summary>
    public int? MaxLogonFailuresPerSource { get; init; }

    /// <summary>Null means that failures are not counted per user.</summary>
    public int? MaxLogonFailuresPerUser { get; init; }

    public TimeSpan LogonFailureWindow { get; init; }

    public TimeSpan MaxLogonDelay { get; init; }

    public ImmutableArray<IPNetwork> TrustedNetworks { get; init; } = [];

    internal int AdministratorIterations { get; init; } = 600_000;

    internal int MaxLinkMailsPerDay { get; init; } = 500;

    internal long CacheSize { get; init; } = ProfileCache.DefaultBytes;

    internal static LogonOptions Read(OptionReader reader)
    {
        var options = new LogonOptions(
            reader.Number("ScramIterations", 4096, 4096, 10_000_000,
                "The number of PBKDF2 iterations for users' passwords. Cyrus SASL clients refuse more than 65536. A "
                + "login that sends the password raises a lower stored count, unless the user has app passwords."),
            reader.Number("MaxCachedLogons", 1_000_000, 0, 16_777_216,
                "How many recent successful logins are cached, each as a keyed hash. The cache avoids running PBKDF2 "
                + "every time that a client polls. An entry takes about 100 bytes, and lasts until the password "
                + "changes or is unused for a week. 0 disables the cache."),
            reader.OptionalText("NtlmUserFile",
                "The user file for gss-ntlmssp, with one DOMAIN:user:password per line. NTLM needs the plaintext "
                + "password. The file is read at each login. Give it mode 0600: anyone who can write to it can log in "
                + "as any user of the domains in it. Clients may send DOMAIN\\user or the mail address. If null, the "
                + "file in NTLM_USER_FILE is used; without either, NTLM is not offered."),
            reader.OptionalText("KerberosKeytabFile",
                "The keytab with the keys of smtp/HOST, pop/HOST, imap/HOST and HTTP/HOST, where HOST is the name that "
                + "clients connect to. Tickets for any key in the file are accepted, so it should contain no other "
                + "keys. If null, the file in KRB5_KTNAME is used; without either, GSSAPI and Negotiate are not "
                + "offered."),
            reader.Sections("Realms", "[]",
                "Maps realms to mail domains. A realm that is not listed maps only to the mail domain with the same "
                + "name, in lower case.",
                [], RealmOptions.Read))
        {
            AdministratorIterations = reader.Number("AdministratorIterations", 600_000, 4096, 10_000_000,
                "The number of PBKDF2 iterations for administrators' passwords, unless ScramIterations is higher. A "
                + "login raises a lower stored count."),
            CacheSize = reader.Size("CacheSize", ProfileCache.DefaultBytes, 16 * 1024 * 1024, long.MaxValue,
                "The most memory for cached accounts, settings, DKIM keys and compiled Sieve scripts. An account "
                + "takes about 1 KiB. When the cache is full, the entries that were unused longest are dropped."),
            MaxLinkMailsPerDay = reader.Number("MaxLinkMailsPerDay", 500, 1, 1_000_000,
                "How many password reset links are mailed for one tenant in 24 hours. Invitations and confirmations "
                + "of recovery addresses each have the same limit."),
            MaxLogonFailuresPerSource = reader.Limit("MaxLogonFailuresPerSource", 100, 1, 1_000_000,
                "The maximum number of failed logins from one IP address within LogonFailureWindow, across all "
                + "connections and protocols. Further logins from that address get a temporary failure. The default "
                + "allows for 100 users behind one address who each mistype their password once."),
            MaxLogonFailuresPerUser = reader.Limit("MaxLogonFailuresPerUser", 50, 1, 1_000_000,
                "The maximum number of failed logins for one user name within LogonFailureWindow. Each IP address from "
                + "which the user has logged in during the last day has its own count. All other addresses share one "
                + "count."),
            LogonFailureWindow = reader.Duration(
                "LogonFailureWindow", TimeSpan.FromMinutes(10), TimeSpan.FromSeconds(1), TimeSpan.FromDays(1),
                "The time in which a full count of failed logins decays to zero. Failures expire one at a time, so "
                + "with the defaults a blocked client can try again within seconds."),
            MaxLogonDelay = reader.Duration(
                "MaxLogonDelay", TimeSpan.FromSeconds(5), TimeSpan.Zero, TimeSpan.FromSeconds(30),
                "The maximum delay before a login is checked. The first 5 failures cause no delay. After that, the "
                + "delay starts at 250 ms and doubles with each failure."),
            TrustedNetworks = reader.Networks("TrustedNetworks", [],
                "The addresses of webmail servers and login proxies. The mail listeners' limits on connections and "
                + "failed logins per IP address do not apply to them. They may name their user's address, by IMAP ID "
                + "(x-originating-ip), XCLIENT (SMTP, POP3 and ManageSieve) or X-Forwarded-For, and logins are then "
                + "counted and logged for that address. They may not relay, and every login still needs its password."),
        };
        if (options.Realms.Select(entry => entry.Realm.ToUpperInvariant()).Distinct().Count() < options.Realms.Length)
        {
            reader.Fault("Realms", "a list in which each realm appears only once");
        }

        return options;
    }
}
