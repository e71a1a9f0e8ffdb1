using MailCluster.Actors.Accounts;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Operations;

/// <summary>
/// Hashes new passwords. One tenant's callers get at most half of the cores, and never the request's thread, which
/// also serves the sockets of mail clients.
/// </summary>
internal sealed class NewPasswords(AccountOptions options)
{
    private readonly KeyedSlots<TenantId> _slots = new(Math.Max(1, Environment.ProcessorCount / 2));

    /// <inheritdoc cref="PasswordHasher.HashFor"/>
    public Task<ScramKeys> HashAsync(
        Caller caller, AccountRecord? account, string password, CancellationToken cancellationToken) =>
        RunAsync(caller, iterations => PasswordHasher.HashFor(account, password, iterations), cancellationToken);

    public Task<ScramKeys> HashForAdministratorAsync(Caller caller, string password, CancellationToken stop) =>
        RunAsync(caller, _ => PasswordHasher.Hash(password, options.AdministratorIterations), stop);

    /// <param name="hash">Receives the configured number of iterations.</param>
    public Task<T> RunAsync<T>(Caller caller, Func<int, T> hash, CancellationToken cancellationToken)
    {
        return caller.Tenant is { } tenant ? _slots.RunAsync(tenant, StartAsync, cancellationToken) : StartAsync();

        Task<T> StartAsync() => Task.Run(() => hash(options.Iterations), cancellationToken);
    }
}
