using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Certificates;
using MailCluster.Remote.Ldap;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Talks to a tenant's directory. Every failure of the directory is an <see cref="LdapException"/>.</summary>
internal sealed class DirectoryClient(
    LdapConnector connector, SecretProtector secrets, LdapOptions options, TimeProvider time)
{
    /// <summary>A login or a test ends after this many timeouts, however many servers are left to try.</summary>
    private const int TimeoutsMax = 4;

    private static readonly TimeSpan ReadTimeMax = TimeSpan.FromMinutes(30);

    public Task<(DirectoryContents Contents, LdapServer Server)> ReadAsync(
        TenantDirectoryRow directory, CancellationToken cancellationToken)
    {
        var (settings, target) = Open(directory);
        return WithinAsync(
            ReadTimeMax,
            stop => connector.UseAsync(
                target,
                async connection => (
                    await new DirectoryReader(connection, settings, time.GetUtcNow()).ReadAsync(stop),
                    connection.Server),
                stop),
            cancellationToken);
    }

    /// <summary>
    /// Finds the user's entry by its permanent id, and binds with the entry's present name. So a moved user can log in
    /// before the next sync, while a disabled one, or another person who now has the old name, cannot.
    /// </summary>
    /// <returns>Null if the password is right, and otherwise the reason for the refusal.</returns>
    /// <exception cref="LdapException">
    /// It is final if only the user's bind failed. That says nothing about the directory, because a proxy may be
    /// waiting for a second factor. The password goes to no other server, where it would count towards a lockout again.
    /// </exception>
    public async Task<string?> CheckPasswordAsync(
        TenantDirectoryRow directory, string key, string password, CancellationToken cancellationToken)
    {
        if (password.Length == 0)
        {
            return "An empty password is never accepted.";
        }

        var (settings, target) = Open(directory);
        var search = DirectorySchema.SearchOfUser(settings, key);
        return await WithinAsync(
            options.Timeout * TimeoutsMax,
            stop => connector.UseAsync(
                target,
                async connection => await FindUserAsync(connection, search, stop) switch
                {
                    null => "The user is no longer in the directory, or does not match the user filter.",
                    var entry when DirectorySchema.IsDisabled(entry, time.GetUtcNow()) =>
                        "The user is disabled or has expired in the directory.",
                    var entry => await BindUserAsync(connection, entry.Name, password, cancellationToken),
                },
                stop),
            cancellationToken);
    }

    /// <summary>Tests every server, not only the first one that works.</summary>
    public async Task<DirectoryCheck[]> TestAsync(TenantDirectoryRow directory, CancellationToken cancellationToken)
    {
        var (settings, target) = Open(directory);
        var servers = await connector.FindServersAsync(target, cancellationToken);
        return await Task.WhenAll(servers.Select(async server =>
        {
            try
            {
                return new DirectoryCheck(server.ToString(), true, await WithinAsync(
                    options.Timeout * TimeoutsMax, stop => TestAsync(settings, target, server, stop),
                    cancellationToken));
            }
            catch (LdapException e)
            {
                return new DirectoryCheck(server.ToString(), false, e.Message);
            }
        }));
    }

    private async Task<string> TestAsync(
        DirectorySettings settings, LdapTarget target, LdapServer server, CancellationToken stop)
    {
        await using var connection = await connector.OpenAsync(target, server, stop);
        var reader = new DirectoryReader(connection, settings, time.GetUtcNow());
        var schema = await reader.DetectAsync(stop);
        await reader.CheckBaseAsync(stop);
        return $"TLS, the {(target.BindName is null ? "anonymous " : "bind and the ")}search of {settings.SearchBase} "
            + $"work{(schema.IsActiveDirectory ? " (Active Directory)" : "")}.";
    }

    private static async Task<LdapEntry?> FindUserAsync(
        LdapConnection connection, LdapSearch search, CancellationToken stop)
    {
        var found = new List<LdapResponse>();
        await connection.SearchAsync(search, found.Add, stop);
        return found.OfType<LdapEntry>().ToList() is [var entry] ? entry : null;
    }

    private static async Task<string?> BindUserAsync(
        LdapConnection connection, string name, string password, CancellationToken cancellationToken)
    {
        LdapResult result;
        try
        {
            result = await connection.BindAsync(name, password, cancellationToken);
        }
        catch (LdapException e)
        {
            throw new LdapException($"The bind of a user failed. {e.Message}") { IsFinal = true };
        }

        return result.Code switch
        {
            LdapCode.Success => null,

            // Besides 49, servers use these codes for an account that is locked or has no password.
            LdapCode.InvalidCredentials or LdapCode.InappropriateAuthentication or LdapCode.ConstraintViolation
                or LdapCode.InsufficientAccessRights or LdapCode.UnwillingToPerform or LdapCode.NoSuchObject =>
                $"The directory refused the password ({result.Describe()}).",

            // A server that is busy or unavailable has not looked at the password.
            _ => throw new LdapException($"The bind of a user failed ({result.Describe()}).")
            {
                IsFinal = result.Code is not (LdapCode.Busy or LdapCode.Unavailable),
            },
        };
    }

    private (DirectorySettings Settings, LdapTarget Target) Open(TenantDirectoryRow directory)
    {
        var settings = DirectorySettings.Parse(directory.Settings);
        var target = new LdapTarget(
            [.. settings.Servers.Select(static server => LdapServer.Parse(server)!)], settings.Domain,
            settings.CaCertificates, settings.BindDn)
        {
            ClientCertificate = settings.ClientCertificate is { } pem
                ? OpenCertificate(pem, directory.ClientKey) : null,
        };
        try
        {
            return (settings, settings.BindDn is null ? target : target with
            {
                BindPassword = secrets.UnprotectText(
                    SecretColumns.DirectoryPassword, directory.BindPassword ?? throw new CryptographicException()),
            });
        }
        catch (CryptographicException)
        {
            throw new LdapException("The stored bind password cannot be read. Set it again.");
        }
    }

    private SslStreamCertificateContext OpenCertificate(string pem, byte[]? key)
    {
        try
        {
            var chain = new X509Certificate2Collection();
            chain.ImportFromPem(pem);
            return ExactChain.ContextOf(
                X509Certificate2.CreateFromPem(pem, secrets.UnprotectText(
                    SecretColumns.DirectoryClientKey, key ?? throw new CryptographicException())),
                [.. chain.Skip(1)]);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new LdapException("The stored key of the client certificate cannot be read. Set both again.");
        }
    }

    private async Task<T> WithinAsync<T>(
        TimeSpan limit, Func<CancellationToken, Task<T>> work, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(limit, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            return await work(stop.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new LdapException(
                FormattableString.Invariant($"The directory did not finish answering within {limit.TotalSeconds} s."));
        }
    }
}
