using System.Security.Cryptography;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands.Doctor;
using MailCluster.Frontend.Commands.MasterKeys;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Setup;
using MailCluster.Frontend.Wiring;
using MailCluster.Shared.Accounts;
using MailCluster.Storage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.SealedPasswords;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Outbound.Dkim;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.Secrets;

/// <summary>Each test starts from a store that has a DKIM key and no master key.</summary>
public sealed class MasterKeyTests : IAsyncLifetime
{
    private const string Domain = "example.org";

    private readonly TestHost _host = new();
    private readonly byte[] _secret = RandomNumberGenerator.GetBytes(1218);

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await using var store = await _host.OpenStoreAsync();
        await store.Directory.AddDomainAsync(Domain, Domain, Cancelled);
        await store.SigningKeys.AddAsync(new(Domain, "old", "rsa-sha256", _secret, default, true), Cancelled);
        Configure(_host.MasterKeyFile);
    }

    public ValueTask DisposeAsync()
    {
        _host.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task The_first_start_with_a_key_leaves_no_trace_of_existing_secrets_in_the_files()
    {
        Assert.True(FilesContainSecret());
        Assert.Equal(0, (await CommandRun.AsPersonAsync(null, "master-key", "create", _host.MasterKeyFile)).Code);

        Assert.Equal(_secret, await StartAndReadAsync());

        Assert.False(FilesContainSecret());
        Assert.Contains("DKIM keys\t1\t0\t0\n", (await RunAsync("status")).Output, StringComparison.Ordinal);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(_host.MasterKeyFile));
        Assert.Equal(1, (await CommandRun.AsPersonAsync(null, "master-key", "create", _host.MasterKeyFile)).Code);
        Assert.Contains("passwords are not sealed", (await FindingsAsync())[^1].Message, StringComparison.Ordinal);
        await SealAsync();
        Assert.Equal(FindingStatus.Ok, (await DoctorAsync()).Status);
    }

    [Fact]
    public async Task Sealed_passwords_survive_a_rotation_and_are_discarded_only_with_a_further_option()
    {
        await EncryptAsync();
        await SealAsync();
        Assert.Equal(0, (await RunAsync("rotate")).Code);
        Assert.Contains("passwords\t2\t0\t0\n", (await RunAsync("status")).Output, StringComparison.Ordinal);
        Assert.True(ScramSha256.Matches((await FindAnnAsync()).Keys!, "secret"));
        File.Delete(_host.MasterKeyFile);

        Assert.Contains("--lose-passwords", (await RunAsync("discard", "--yes")).Error, StringComparison.Ordinal);
        Assert.Contains("passwords\t0\t0\t2\n", (await RunAsync("status")).Output, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync("discard", "--yes", "--lose-passwords")).Code);

        Assert.False((await FindAnnAsync()).HasPassword);
        Assert.Contains("passwords\t0\t1\t0\n", (await RunAsync("status")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_password_of_an_import_is_sealed_by_the_first_key_and_survives_a_rotation()
    {
        OldMailRow row;
        await using (var plain = await _host.OpenStoreAsync())
        {
            await plain.Directory.AddAccountsAsync(Domain, [("ann", PasswordHasher.Hash("secret", 4096))], Cancelled);
            var ann = (await plain.Directory.FindAccountAsync("ann", Domain, Cancelled))!;
            row = new(
                ann.Id.Mailbox, ann.Tenant, ann.Address, "old.test", "ann", 0, null, default, default, null, 0, "{}");
            Assert.True(await new OldMailStore(plain.Engine).StartAsync(ann, row, "old secret", Cancelled));
        }

        await EncryptAsync();
        Assert.Equal(0, (await RunAsync("rotate")).Code);

        var status = await RunAsync("status");
        Assert.Contains("passwords of imports\t1\t0\t0\n", status.Output, StringComparison.Ordinal);
        await using var store = await _host.OpenStoreAsync();
        Assert.Equal("old secret", await new OldMailStore(store.Engine).ClaimAsync(row, Cancelled));
    }

    [Fact]
    public async Task A_node_without_the_key_finds_sealed_users_but_stores_no_password()
    {
        await EncryptAsync();
        await SealAsync();
        File.Delete(_host.MasterKeyFile);

        Assert.Equal(SecretProtector.NoKey, (await FindAnnAsync()).PasswordProblem);
        await using var store = await _host.OpenStoreAsync();
        var refusal = await Assert.ThrowsAsync<StoreUnavailableException>(
            () => store.Directory.SetKeysAsync("ann", Domain, PasswordHasher.Hash("new", 4096), Cancelled));
        Assert.Equal((SecretProtector.NoKey, SecretProtector.NoKey), (refusal.Message, store.Secrets.Problem));
    }

    [Fact]
    public async Task A_store_without_a_key_works_and_doctor_warns()
    {
        Configure(null);

        Assert.Equal(_secret, await StartAndReadAsync());
        Assert.Equal(FindingStatus.Warning, (await DoctorAsync()).Status);
    }

    [Theory]
    [InlineData("wrong", "is the wrong one")]
    [InlineData("missing", "does not exist")]
    [InlineData(null, "Store.MasterKeyFile is not set")]
    [Trait("Tier", "full")]
    public async Task A_wrong_or_missing_key_stops_the_start_and_names_the_right_one(string? file, string cause)
    {
        var id = await EncryptAsync();
        MasterKeyFiles.Create(Path.Combine(_host.Root, "wrong"));
        Configure(file is null ? null : Path.Combine(_host.Root, file));

        var message = (await Assert.ThrowsAsync<StoreOpenException>(StartAndReadAsync)).Message;

        Assert.All([cause, id, "master-key discard"], text => Assert.Contains(text, message, StringComparison.Ordinal));
        Assert.Equal((FindingStatus.Error, message), ((await DoctorAsync()).Status, (await DoctorAsync()).Message));
        Configure(_host.MasterKeyFile);
        Assert.Equal(_secret, await StartAndReadAsync());
    }

    [Fact]
    public async Task Discarding_needs_a_lost_key_and_a_confirmation_and_then_the_node_starts()
    {
        await EncryptAsync();
        Assert.Contains("nothing was discarded", (await RunAsync("discard", "-y")).Output, StringComparison.Ordinal);
        await File.AppendAllTextAsync(_host.MasterKeyFile, "typo", Cancelled);
        Assert.Equal(ExitCode.Refused, (await RunAsync("discard", "--yes")).Code);
        File.Delete(_host.MasterKeyFile);
        Assert.Equal(ExitCode.Refused, (await RunAsync("discard")).Code);

        var run = await RunAsync("discard", "--yes");

        Assert.Contains("Unreadable DKIM keys: 1.", run.Output, StringComparison.Ordinal);
        MasterKeyFiles.Create(_host.MasterKeyFile);
        Assert.Null(await StartAndReadAsync());
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Rotation_rewraps_the_data_key_and_keeps_the_old_file_for_earlier_backups()
    {
        var old = $"{_host.MasterKeyFile}.{await EncryptAsync()}";
        var before = await StoredAsync();
        await using (await _host.OpenStoreAsync())
        {
            Assert.Contains("Stop it", (await RunAsync("rotate")).Error, StringComparison.Ordinal);
        }

        Assert.Equal(0, (await RunAsync("rotate")).Code);

        Assert.Equal(_secret, await StartAndReadAsync());
        Assert.Equal(before, await StoredAsync());
        Assert.Equal([_host.MasterKeyFile, old], Directory.GetFiles(_host.Root, "master*").Order());
        Configure(old);
        await Assert.ThrowsAsync<StoreOpenException>(StartAndReadAsync);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Backup_and_restore_name_the_key()
    {
        var id = await EncryptAsync();
        var file = Path.Combine(_host.Root, "backup.db");
        Task<CommandRun> RestoreAsync(string into) => CommandRun.AsPersonAsync(
            null, "restore", file, "--config", _host.Config, "--data", Path.Combine(_host.Root, into));

        var backup = await CommandRun.AsPersonAsync(null, "backup", file, "--config", _host.Config);
        var withKey = await RestoreAsync("with");
        File.Delete(_host.MasterKeyFile);
        var without = await RestoreAsync("without");

        Assert.All([backup, withKey, without], run => Assert.Contains(id, run.Output, StringComparison.Ordinal));
        Assert.Contains("You can now start", withKey.Output, StringComparison.Ordinal);
        Assert.Contains("cannot start yet", without.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_missed_the_start_of_encryption_fails_temporarily_and_stores_nothing_plain()
    {
        await EncryptAsync();
        await using var store = await _host.OpenStoreAsync();
        var keyless = new SecretProtector();
        var keys = new SigningKeyStore(store.Engine, keyless);

        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await keys.ListAsync(Domain, Cancelled));
        await Assert.ThrowsAsync<StoreUnavailableException>(
            () => keys.AddAsync(new(Domain, "new", "rsa-sha256", _secret, default, false), Cancelled));
        Assert.Contains("Store.MasterKeyFile", keyless.Problem, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Init_creates_the_key_encrypts_with_it_and_says_to_keep_a_copy()
    {
        using var host = new TestHost();

        var run = await host.InitAsync();

        Assert.Contains("Keep a copy of the master key", run.Output, StringComparison.Ordinal);
        var status = await CommandRun.AsPersonAsync(null, "master-key", "status", "--config", host.Config);
        Assert.Contains("DKIM keys\t2\t0\t0\n", status.Output, StringComparison.Ordinal);
        Assert.Contains("passwords\t1\t0\t0\n", status.Output, StringComparison.Ordinal);
        Assert.Contains("all passwords are lost", run.Output, StringComparison.Ordinal);
    }

    private async Task SealAsync()
    {
        await using var store = await _host.OpenStoreAsync();
        var keys = PasswordHasher.Hash("secret", 4096);
        await store.Directory.AddAccountsAsync(Domain, [("ann", keys)], Cancelled);
        await new AdministratorStore(store.Engine).AddAsync(new(1, "root", null, 4, keys, default), Cancelled);
        await PasswordSealing.SealNowAsync(store);
    }

    private async Task<AccountRecord> FindAnnAsync()
    {
        await using var store = await _host.OpenStoreAsync();
        return (await store.Directory.FindAccountAsync("ann", Domain, Cancelled))!;
    }

    private void Configure(string? keyFile) => File.WriteAllText(_host.Config, $$"""
        {
          "MailCluster": {
            "Node": { "DataDirectory": "{{_host.DataDirectory}}" }, "Store": { "MasterKeyFile": "{{keyFile}}" }
          }
        }
        """);

    private async Task<string> EncryptAsync()
    {
        var key = MasterKeyFiles.Create(_host.MasterKeyFile);
        await (await _host.OpenStoreAsync()).DisposeAsync();
        return key.Id;
    }

    /// <summary>Builds a node without opening its ports, and returns the domain's private key.</summary>
    private async Task<byte[]?> StartAndReadAsync()
    {
        await using var node = await Composition.OpenAsync(
            ConfigurationLoader.Load(_host.Config).Options, Stream.Null, TimeProvider.System);
        return (await node.Store.SigningKeys.ListAsync(Domain, Cancelled)).SingleOrDefault()?.PrivateKey.ToArray();
    }

    private async Task<byte[]> StoredAsync()
    {
        await using var store = SqliteInspection.Open(_host.DataDirectory)!;
        return Assert.Single(await store.ReadAsync(
            static session => session.ListAsync("SELECT private_key FROM signing_key", static row => row.Octets(0)),
            Cancelled));
    }

    private async Task<Finding> DoctorAsync() => Assert.Single(await FindingsAsync());

    private async Task<List<Finding>> FindingsAsync()
    {
        await using var store = SqliteInspection.Open(_host.DataDirectory);
        var options = ConfigurationLoader.Load(_host.Config).Options;
        return await new MasterKeyCheck(new(options, new(_host.Config), null, TimeProvider.System))
            .RunAsync(store, Cancelled);
    }

    private bool FilesContainSecret() => Directory.GetFiles(_host.DataDirectory, "mailcluster.db*").Any(
        file => _secret.Chunk(29).Any(part => File.ReadAllBytes(file).AsSpan().IndexOf(part) >= 0));

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.AsPersonAsync(null, ["master-key", .. arguments, "--config", _host.Config]);
}
