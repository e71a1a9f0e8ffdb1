using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Access;

/// <summary>Tests how every store handles imported password hashes, app passwords and user imports.</summary>
public abstract class PasswordSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const string Hash = "{SHA}eT95VATeO73XWi54vxmzMlGFywQ=";
    private static readonly ScramKeys Keys = new([1, 2, 3], 4096, [4, 5], [6, 7, 8]);
    private static readonly DateTimeOffset Noon = new(2026, 12, 18, 12, 0, 0, TimeSpan.Zero);

    private IDirectoryStore Directory => Store.Directory;

    private IPasswordStore Passwords => Store.Passwords;

    [Fact]
    public async Task An_imported_hash_is_kept_until_SCRAM_credentials_exist()
    {
        await Store.AddUserAsync();
        var told = new List<string>();
        Directory.Changed += told.Add;

        Assert.Equal(DirectoryChange.Done, await Passwords.SetForeignHashAsync(await FindAsync(), Hash, Token));
        var foreign = await FindAsync();
        Assert.Equal((null, Hash, true), (foreign.Keys, foreign.ForeignHash, foreign.HasPassword));
        Assert.Equal(["alice@example.test"], await Passwords.ListWithoutKeysAsync(10, Token));
        Assert.NotEmpty(told);

        Assert.Equal(DirectoryChange.Done, await Directory.CompleteKeysAsync(foreign, Keys, Token));
        var own = await FindAsync();
        Assert.Equal((null, foreign.CredentialVersion), (own.ForeignHash, own.CredentialVersion));
        Assert.Equal(Keys.Salt.AsEnumerable(), own.Keys!.Salt);
        Assert.Empty(await Passwords.ListWithoutKeysAsync(10, Token));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_suspended_user_is_not_listed_as_lacking_credentials()
    {
        await Store.AddUserAsync();
        await Passwords.SetForeignHashAsync(await FindAsync(), Hash, Token);
        await Directory.SetSuspendedAsync("alice", "example.test", true, Token);

        Assert.Empty(await Passwords.ListWithoutKeysAsync(10, Token));
    }

    [Fact]
    public async Task App_passwords_are_kept_with_the_salt_of_the_account()
    {
        await Store.AddUserAsync();
        await Directory.SetKeysAsync("alice", "example.test", Keys, Token);
        var other = Keys with { Salt = [9] };

        var before = await FindAsync();
        Assert.Equal(DirectoryChange.Conflict, await AddAsync(before, "phone", other));
        Assert.Equal(DirectoryChange.Done, await AddAsync(before, "phone", Keys with { StoredKey = [1] }));
        Assert.Equal(DirectoryChange.Conflict, await AddAsync(before, "laptop", Keys));
        Assert.Equal(DirectoryChange.AlreadyExists, await AddAsync(await FindAsync(), "Phone", Keys));
        Assert.Equal(DirectoryChange.Done, await AddAsync(await FindAsync(), "laptop", Keys));
        Assert.Equal(DirectoryChange.Conflict, await Directory.SetKeysAsync("alice", "example.test", other, Token));

        var account = await FindAsync();
        Assert.Equal(["phone", "laptop"], account.AppPasswords.Select(password => password.Name));
        Assert.Equal(Keys.Salt.AsEnumerable(), account.AppPasswords[0].Keys.Salt);
        Assert.Equal([1], account.AppPasswords[0].Keys.StoredKey);
        Assert.Equal((Noon, null), (account.AppPasswords[0].Created, account.AppPasswords[0].LastUsed));
        Assert.True(account.CredentialVersion > before.CredentialVersion);
    }

    [Fact]
    public async Task App_password_use_is_recorded_and_revocation_deletes_it()
    {
        var id = await Store.AddUserAsync();
        await AddAsync(await FindAsync(), "phone", Keys);
        var phone = (await FindAsync()).AppPasswords[0];

        await Passwords.NoteAppPasswordUseAsync(new(id.Value), phone.Number, Noon.AddDays(1), Token);
        await Passwords.NoteAppPasswordUseAsync(new(id.Value), phone.Number + 7, Noon.AddDays(2), Token);
        Assert.Equal(Noon.AddDays(1), (await FindAsync()).AppPasswords[0].LastUsed);

        Assert.Equal(DirectoryChange.NotFound, await Passwords.RemoveAppPasswordAsync(await FindAsync(), "x", Token));
        Assert.Equal(DirectoryChange.Done, await Passwords.RemoveAppPasswordAsync(await FindAsync(), "PHONE", Token));
        Assert.Empty((await FindAsync()).AppPasswords);
        await AddAsync(await FindAsync(), "phone", Keys);
        Assert.NotEqual(phone.Number, (await FindAsync()).AppPasswords[0].Number);
    }

    [Fact]
    public async Task An_import_makes_domains_users_and_aliases_in_one_commit()
    {
        var import = new DirectoryImport(
            "Acme",
            [
                new(2, "Ann", "new.test", Keys, null), new(3, "bob", "new.test", null, Hash),
                new(4, "eve", "bücher.test", null, null, Suspended: true), new(5, "postmaster", "new.test", Keys, null),
            ],
            [
                new(6, "info", "xn--bcher-kva.test", ["ann@new.test", "bob@new.test"]), new(7, "ann", "new.test", ["ann@new.test"]),
                new(8, "bob", "new.test", ["bob@new.test", "ann@new.test"]),
            ]);

        var tried = await Passwords.ImportAsync(import with { IsDryRun = true }, Token);
        Assert.Null(await Directory.FindDomainAsync("new.test", Token));
        var done = await Passwords.ImportAsync(import, Token);

        Assert.Empty(done.Faults);
        Assert.Equal((2, 4, 2, 0), (done.Domains, done.Users, done.Aliases, done.Kept));
        Assert.Equal((2, 4, 2), (tried.Domains, tried.Users, tried.Aliases));
        var ann = (await Directory.FindAccountAsync("ann", "new.test", Token))!;
        Assert.Equal("Acme", (await Directory.FindTenantAsync(ann.Tenant, Token))!.Name);
        Assert.Equal(Keys.StoredKey.AsEnumerable(), ann.Keys!.StoredKey);
        Assert.Equal(Hash, (await Directory.FindAccountAsync("bob", "new.test", Token))!.ForeignHash);
        Assert.True((await Directory.FindAccountAsync("eve", "bücher.test", Token))!.Suspended);
        Assert.NotNull((await Directory.FindAccountAsync("postmaster", "new.test", Token))!.Keys);
        Assert.Equal(2, (await Directory.FindAliasAsync("info", "bücher.test", Token))!.Targets.Length);
        Assert.Null(await Directory.FindAliasAsync("ann", "new.test", Token));
        Assert.NotNull(await Directory.FindAliasAsync("bob", "new.test", Token));
        Assert.NotNull(await Store.Mailboxes.LoadAsync(ann.Id.Mailbox, Token));
    }

    [Fact]
    public async Task An_import_with_a_fault_writes_nothing_and_names_the_lines()
    {
        await Store.AddUserAsync();
        await Directory.AddDomainAsync("other", "theirs.test", Token);
        await Directory.AddAliasAsync("info", "example.test", ["alice@example.test"], Token);
        ImmutableArray<ImportedUser> users =
        [
            new(2, "new", "example.test", Keys, null), new(3, "NEW", "example.test", Keys, null),
            new(4, "alice", "example.test", Keys, null), new(5, "info", "example.test", Keys, null),
            new(6, "x", "theirs.test", Keys, null),
        ];

        var refused = await Passwords.ImportAsync(
            new DirectoryImport(null, users, [new(7, "info", "example.test", ["new@example.test"])]), Token);

        Assert.Equal([3, 4, 5, 6, 7], refused.Faults.Select(fault => fault.Line));
        Assert.Contains("already appears in line 2", refused.Faults[0].Reason, StringComparison.Ordinal);
        Assert.Contains("belongs to another tenant", refused.Faults[3].Reason, StringComparison.Ordinal);
        Assert.Null(await Directory.FindAccountAsync("new", "example.test", Token));

        await Store.Tenants.ChangeAsync("demo", terms => terms with { UsersMax = 1 }, Token);
        var tooMany = await Passwords.ImportAsync(new DirectoryImport(null, [users[0]], []), Token);
        Assert.Contains("may have 0 more users", Assert.Single(tooMany.Faults).Reason, StringComparison.Ordinal);
        await Store.Tenants.ChangeAsync("demo", terms => terms with { UsersMax = null }, Token);

        var kept = await Passwords.ImportAsync(
            new DirectoryImport(null, [users[0], users[2]], []) { KeepsExisting = true }, Token);
        Assert.Equal((1, 1), (kept.Users, kept.Kept));
        Assert.NotNull(await Directory.FindAccountAsync("new", "example.test", Token));
    }

    private Task<DirectoryChange> AddAsync(AccountRecord account, string name, ScramKeys keys) =>
        Passwords.AddAppPasswordAsync(account, new AppPassword(0, name, keys, Noon, null), Token);

    private async Task<AccountRecord> FindAsync() =>
        (await Directory.FindAccountAsync("alice", "example.test", Token))!;
}
