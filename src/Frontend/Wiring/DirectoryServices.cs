using MailCluster.Actors.Accounts;
using MailCluster.Admin.Access.Webmail;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Remote.Ldap;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the password check and the services for tenants' LDAP directories.</summary>
internal static class DirectoryServices
{
    public static void AddDirectories(this IServiceCollection services, LdapOptions options)
    {
        services.AddSingleton(options).AddSingleton<LdapConnector>().AddSingleton<DirectoryClient>();
        services.AddSingleton<TenantDirectoryStore>().AddSingleton<DirectorySyncStore>();
        services.AddSingleton<DirectoryMetrics>().AddSingleton<DirectorySchedule>();
        services.AddJobs<DirectorySchedule>(static schedule => [schedule.CreateJob()]);
        services.AddSingleton<DirectorySync>().AddSingleton<IDirectoryLogins, DirectoryLogins>();
        services.AddSingleton<Func<DirectorySync>>(static provider => provider.GetRequiredService<DirectorySync>);
        services.AddSingleton(static provider => new PasswordVerifier(
            provider.GetRequiredService<AccountDirectory>(), provider.GetRequiredService<AccountOptions>(),
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<AccountMetrics>())
        {
            Directories = provider.GetRequiredService<IDirectoryLogins>,
            Webmail = provider.GetRequiredService<WebmailSessions>,
        });
    }
}
