using MailCluster.Actors.Storage;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Gives each test a new database and a clock that it can advance.</summary>
public abstract class StoreSuite(IStoreEngine engine) : IAsyncLifetime
{
    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected MovedTime Time { get; } = new();

    protected IMailStore Store { get; private set; } = null!;

    protected IStoreEngine Engine { get; } = engine;

    public async ValueTask InitializeAsync() => Store = await Engine.OpenAsync(Time);

    public async ValueTask DisposeAsync()
    {
        await Store.DisposeAsync();
        Engine.Dispose();
        GC.SuppressFinalize(this);
    }

    protected async Task CrashAsync()
    {
        Engine.Crash();
        await Store.DisposeAsync();
        Store = await Engine.OpenAsync(Time);
    }

    /// <summary>Passes the store's data through the named migration and all later ones.</summary>
    protected async Task MigrateFromAsync(string migration)
    {
        await Store.DisposeAsync();
        await Engine.RewindAsync(migration);
        Store = await Engine.OpenAsync(Time);
    }
}
