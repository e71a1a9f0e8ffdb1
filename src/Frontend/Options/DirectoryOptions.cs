using MailCluster.Remote.Ldap;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the Directories section.</summary>
internal static class DirectoryOptions
{
    public static LdapOptions Read(OptionReader reader) => new()
    {
        AllowedNetworks = reader.Networks("AllowedNetworks", [],
            "Loopback, private or other special networks in which tenants' directory servers may be, such as "
            + "\"10.8.0.0/24\". The list is empty by default, because otherwise any tenant could make this host "
            + "connect to your internal servers."),
        Timeout = reader.Duration("Timeout", TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1),
            "How long a server may take to complete the connection and TLS, or to answer a request, before the next "
            + "server is tried. A page of a sync may take 6 times as long, and a whole login 4 times."),
        LoginCacheTime = reader.Duration("LoginCacheTime", TimeSpan.Zero, TimeSpan.Zero, TimeSpan.FromHours(1),
            "How long a password that a directory has accepted is accepted again without asking. This relieves the "
            + "directory, but a user who is disabled there can log in for that long, or until the next sync. With 0, "
            + "every login asks the directory."),
    };
}
