using MailCluster.Actors.Accounts;
using MailCluster.Storage.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace MailCluster.Frontend.Tests;

/// <summary>Keeps the tests of a shared node from changing what applies to all its tenants.</summary>
internal static class HostState
{
    /// <summary>Tenant 0 is the host.</summary>
    private const string Settings = """
        SELECT 'sending ' || name || ' ' || value FROM tenant_sending WHERE tenant = 0
        UNION ALL SELECT 'destination ' || destination || ' ' || name || ' ' || value FROM destination_sending
        UNION ALL SELECT 'sender list ' || pattern FROM tenant_sender WHERE tenant = 0
        UNION ALL SELECT 'Sieve script ' || name FROM sieve_script WHERE tenant = 0 AND mailbox = 0 AND is_active = 1
        UNION ALL SELECT 'webhook ' || url FROM webhook WHERE coalesce(tenant, 0) = 0
        UNION ALL SELECT 'login provider ' || issuer FROM login_provider WHERE coalesce(tenant, 0) = 0
        UNION ALL SELECT 'door ' || o.settings FROM door o JOIN domain_door l ON l.door = o.id
        UNION ALL SELECT 'password length ' || CAST(min_length AS text) FROM password_rule
        """;

    public static SharedState Watch(IServiceProvider node)
    {
        var engine = node.GetRequiredService<ISqlEngine>();
        return new(() => ListSettingsAsync(engine))
        {
            CleanUp = () => RemoveImportedHashesAsync(engine, node.GetRequiredService<UsersWithoutKeys>()),
        };
    }

    private static async Task<string[]> ListSettingsAsync(ISqlEngine engine) =>
        [.. await engine.ReadAsync(session => session.ListAsync(Settings, row => row.Text(0)), CancellationToken.None)];

    /// <summary>One user with an imported password hash turns SCRAM off for all users.</summary>
    private static async Task RemoveImportedHashesAsync(ISqlEngine engine, UsersWithoutKeys users)
    {
        var count = await engine.ReadAsync(
            session => session.NumberAsync("SELECT count(*) FROM account WHERE foreign_hash IS NOT NULL"),
            CancellationToken.None);
        if (count > 0)
        {
            await engine.WriteAsync(
                session => session.RunAsync("UPDATE account SET foreign_hash = NULL WHERE foreign_hash IS NOT NULL"),
                CancellationToken.None);
            await Until.TrueAsync(() => users.Pending.IsIdle);
            await users.LoadAsync(CancellationToken.None);
        }
    }
}
