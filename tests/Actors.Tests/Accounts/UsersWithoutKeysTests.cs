using System.Collections.Frozen;
using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.Accounts;

public sealed class UsersWithoutKeysTests
{
    private readonly ListedDirectory _directory = new();
    private readonly Waiting _store = new();

    [Fact]
    public async Task Users_without_credentials_affect_only_the_listeners_that_they_may_use()
    {
        _store.Names = ["Ann@Example.test"];
        using var users = new UsersWithoutKeys(_store, _directory);
        Assert.False(users.IsAnyIn(null));

        await users.LoadAsync(CancellationToken.None);

        Assert.True(users.IsAnyIn(null));
        Assert.True(users.IsAnyIn(new[] { "bob@example.test", "ann@example.test" }.ToFrozenSet()));
        Assert.False(users.IsAnyIn(new[] { "bob@example.test" }.ToFrozenSet()));
    }

    [Fact]
    public void A_change_causes_one_reload_and_a_change_during_it_causes_another()
    {
        using var users = new UsersWithoutKeys(_store, _directory);
        var first = _store.Gate = new TaskCompletionSource();
        _directory.TellChanged("example.test");
        _store.Names = ["ann@example.test"];
        _store.Gate = null;
        _directory.TellChanged("example.test");
        _directory.TellChanged("example.test");
        Assert.Equal(1, _store.Asked);

        first.SetResult();

        Assert.Equal(2, _store.Asked);
        Assert.True(users.IsAnyIn(null));
    }

    [Fact]
    public void The_cached_list_is_kept_while_the_store_is_unavailable()
    {
        _store.Names = ["ann@example.test"];
        using var users = new UsersWithoutKeys(_store, _directory);
        _directory.TellChanged("");
        _store.IsUnavailable = true;
        _directory.TellChanged("");

        Assert.True(users.IsAnyIn(null));
    }

    private sealed class Waiting : IPasswordStore
    {
        public ImmutableArray<string> Names { get; set; } = [];

        public TaskCompletionSource? Gate { get; set; }

        public bool IsUnavailable { get; set; }

        public int Asked { get; private set; }

        public async ValueTask<ImmutableArray<string>> ListWithoutKeysAsync(
            int limit, CancellationToken cancellationToken)
        {
            Asked++;
            var names = Names;
            if (Gate is { } gate)
            {
                await gate.Task;
            }

            return IsUnavailable ? throw new StoreUnavailableException("away") : names;
        }

        public Task<DirectoryChange> SetForeignHashAsync(
            AccountRecord account, string hash, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<DirectoryChange> AddAppPasswordAsync(
            AccountRecord account, AppPassword password, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<DirectoryChange> RemoveAppPasswordAsync(
            AccountRecord account, string name, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task NoteAppPasswordUseAsync(
            AccountId account, int number, DateTimeOffset now, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<ImportResult> ImportAsync(DirectoryImport import, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
