using System.Security.Cryptography;
using System.Text;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

[Collection(nameof(SqliteNode))]
public sealed class SqliteCredentialTests(SqliteNode node) : CredentialSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresCredentialTests(PostgresNode node) : CredentialSuite(node);

public abstract class CredentialSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_session_from_an_imported_hash_survives_the_rehash_and_ends_with_a_new_hash()
    {
        var ann = $"ann@{await node.AddTenantAsync()}";
        await node.OkAsync($"user passwd {ann} --hash", HashOf("the old one"));
        using var session = await node.LogInAsync(ann, "the old one");
        Assert.Contains("IMAP", await node.OkAsync($"app-password add {ann} a --settings"), StringComparison.Ordinal);
        await node.OkAsync($"app-password revoke {ann} a");
        await session.NoOpAsync(Cancelled);

        await node.OkAsync($"user passwd {ann} --hash", HashOf("the new one"));
        await SessionSuite.AssertEndedAsync(session);
        await node.OkAsync($"user passwd {ann} --password", ManagedNode.Password);

        static string HashOf(string password) =>
            "{SHA256}" + Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(password)));
    }

    [Theory]
    [InlineData("1", "at least 8")]
    [InlineData("🔑🔒🔑🔒", "at least 8")]
    [InlineData("11111111", "single character")]
    [InlineData("Christopher", "login name")]
    public async Task A_weak_password_is_refused_for_a_person_and_gets_a_warning_for_a_token(string weak, string why)
    {
        var address = $"christopher@{await node.AddTenantAsync()}";
        var (users, person) = (node.Service<UserOperations>(), Caller.Host with { Administrator = 1 });

        var added = await users.AddAsync(person, new(address, weak), Cancelled);
        Assert.Contains(why, added.Refusal?.Detail, StringComparison.Ordinal);
        Assert.Contains(why, await node.OkAsync($"user add {address} --password", weak), StringComparison.Ordinal);
        Assert.NotNull(await users.SetPasswordAsync(person, address, new(weak), Cancelled));
    }

    [Fact]
    public async Task The_rule_of_the_host_binds_commands_and_imports_until_it_is_removed()
    {
        var (d, file) = (await node.AddTenantAsync(), node.NewPath());
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllTextAsync(file, $"address,password\ndee@{d},short\n", Cancelled);
        await node.RefusedAsync("from 8 to 20", "password-rule set --min-length 21");
        await node.OkAsync("password-rule set --min-length 20");
        try
        {
            await node.RefusedAsync("at least 20", $"user add cy@{d} --password twelve-chars");
            await node.RefusedAsync("at least 20", $"user passwd ann@{d} --hash", "{PLAIN}twelve-chars");
            await node.RefusedAsync("at least 20", $"admin add it@{d} --password twelve-chars");
            await node.RefusedAsync("at least 20", "import users", file);
            await node.OkAsync($"user add cy@{d} --password", GeneratedPassword.Make());
            using var existing = await node.LogInAsync($"ann@{d}");
        }
        finally
        {
            await node.OkAsync("password-rule remove");
        }

        Assert.Contains("Weak passwords", await node.OkAsync("import users", file), StringComparison.Ordinal);
    }
}

/// <summary>Has a node of its own, because another test's imported hash would turn SCRAM off.</summary>
public sealed class RevokedLoginTests(SqliteNode node) : IClassFixture<SqliteNode>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("imap", "PLAIN")]
    [InlineData("imap", "SCRAM-SHA-256")]
    [InlineData("pop3", "SCRAM-SHA-256")]
    [Trait("Tier", "full")]
    public async Task Only_the_sessions_of_the_changed_password_end(string protocol, string mechanism)
    {
        var ann = $"ann@{await node.AddTenantAsync()}";
        using var main = await LogInAsync(ManagedNode.Password);
        using var phone = await LogInAsync(await AddDeviceAsync("phone"));
        using var tablet = await LogInAsync(await AddDeviceAsync("tablet"));

        await node.OkAsync($"app-password revoke {ann} phone");
        await AddDeviceAsync("phone");
        await Assert.ThrowsAnyAsync<Exception>(() => phone.NoOpAsync(Cancelled));
        await main.NoOpAsync(Cancelled);

        await node.OkAsync($"user passwd {ann} --password another-one");
        await Assert.ThrowsAnyAsync<Exception>(() => main.NoOpAsync(Cancelled));
        await tablet.NoOpAsync(Cancelled);

        async Task<string> AddDeviceAsync(string name) =>
            (await node.OkAsync($"app-password add {ann} {name}")).Trim().Split(' ')[^1];

        async Task<MailService> LogInAsync(string password)
        {
            var at = node.Running.Node.Listeners.First(listener => listener.Binding == protocol).Endpoint;
            MailService client = protocol == "imap" ? new ImapClient() : new Pop3Client();
#pragma warning disable CA5359 // The node has a self-signed certificate.
            client.ServerCertificateValidationCallback = (_, _, _, _) => true;
#pragma warning restore CA5359
            client.LocalEndPoint = TestClient.EndPoint;
            await client.ConnectAsync(at.Address.ToString(), at.Port, SecureSocketOptions.StartTls, Cancelled);
            await client.AuthenticateAsync(
                mechanism == "PLAIN"
                    ? new SaslMechanismPlain(ann, password) : new SaslMechanismScramSha256(ann, password),
                Cancelled);
            return client;
        }
    }
}
