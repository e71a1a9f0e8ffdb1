using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.Secrets;

/// <summary>A node with a master key, whose counts are above those of released versions.</summary>
public abstract class SealingNode(bool isCluster) : ManagedNode(isCluster, hasMasterKey: true)
{
    protected override void Configure(Dictionary<string, string> settings) =>
        (settings["Accounts:ScramIterations"], settings["Accounts:AdministratorIterations"]) = ("4200", "5000");
}

/// <summary>Each test starts with unsealed passwords and a tenant of its own.</summary>
public abstract class SealingSuite(SealingNode node) : IAsyncLifetime
{
    protected const string Password = ManagedNode.Password;

    /// <summary>The password is "abc".</summary>
    private const string Bcrypt = "$2a$06$If6bvum7DFjUnE9p2uDeDu0YHzrHM6tf.iqN8.yx.jNN1ILEf7h0i";

    protected static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    protected SealingNode Node => node;

    protected string Domain { get; private set; } = "";

    private IDirectoryStore Users => node.Running.Node.Store.Directory;

    private WebSessionStore Sessions => new(node.Service<ISqlEngine>(), node.Service<SecretProtector>());

    public async ValueTask InitializeAsync()
    {
        await node.OkAsync("passwords unseal");
        Domain = await node.AddTenantAsync();
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task After_sealing_no_copy_of_the_store_has_a_value_that_allows_guessing()
    {
        var many = Enumerable.Range(0, 1200).Select(number => ($"u{number}", (ScramKeys?)RandomKeys())).ToArray();
        await Users.AddAccountsAsync(Domain, [.. many], Cancelled);
        List<Verifier> verifiers = [.. await AddEveryKindAsync("old"), .. many.SelectMany(one => Of(one.Item2!))];
        Assert.Equal(verifiers.Count, await CountInCopiesAsync(verifiers));

        Assert.Contains("passwords are lost", await node.OkAsync("passwords seal"), StringComparison.Ordinal);
        verifiers.AddRange(await AddEveryKindAsync("new"));

        Assert.Equal(0, await CountInCopiesAsync(verifiers));
        await node.OkAsync("passwords unseal");
        Assert.Equal(verifiers.Count, await CountInCopiesAsync(verifiers));
    }

    [Fact]
    public async Task Logins_and_sessions_work_after_sealing_and_after_unsealing()
    {
        var phone = await AddAppPasswordAsync("ann");
        await node.OkAsync($"admin add boss@{Domain} --tenant {Domain} --password", Password);
        WebSession[] sessions = [await OpenSessionAsync("boss"), await OpenSessionAsync("ann")];
        using var imap = await node.LogInAsync($"ann@{Domain}");
        foreach (var command in (string[])["seal", "unseal"])
        {
            var added = await node.OkAsync($"user add {command}@{Domain} --hash", Bcrypt);
            Assert.Equal(command == "seal", added.Contains("not sealed", StringComparison.Ordinal));

            await node.OkAsync($"passwords {command}");

            // The first of these replaces the hash, which drops the domain's cached accounts.
            (await node.LogInAsync($"{command}@{Domain}", "abc")).Dispose();
            (await node.LogInAsync($"ann@{Domain}", phone)).Dispose();
            await AssertValidAsync([.. sessions, await OpenSessionAsync("boss"), await OpenSessionAsync("bob")]);
            await imap.NoOpAsync(Cancelled);
            var count = await CountAsync();
            Assert.Equal(0, command == "seal" ? count.Plain : count.Sealed);
        }
    }

    [Fact]
    public async Task An_import_of_strong_hashes_warns_until_passwords_are_sealed()
    {
        var file = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "passwd");
        await File.WriteAllTextAsync(file, $"cy@{Domain}:{Bcrypt}\n", Cancelled);

        Assert.Contains("not sealed", await node.OkAsync("import users --dry-run", file), StringComparison.Ordinal);
        await node.OkAsync("passwords seal");
        Assert.DoesNotContain("sealed", await node.OkAsync("import users", file), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("seal")]
    [InlineData("unseal")]
    public async Task A_login_raises_the_count_and_keeps_sessions_unless_there_are_app_passwords(string command)
    {
        await node.OkAsync($"passwords {command}");
        var (old, administrators) = (PasswordHasher.Hash(Password, 4096), node.Service<AdministratorStore>());
        var boss = new AdministratorRow(AdministratorStore.NewId(), $"boss@{Domain}", null, 4, old, default);
        await administrators.AddAsync(boss, Cancelled);
        await Users.AddAccountsAsync(Domain, [("cy", old), ("dee", old)], Cancelled);
        var (phone, cy) = (await AddAppPasswordAsync("dee"), await FindAsync("cy"));
        WebSession[] sessions = [await AddSessionAsync(-boss.Id), await AddSessionAsync(cy.Id.Value)];
        var stale = await AddSessionAsync(cy.Id.Value, stamp: 7);
        Assert.True((await VerifyAsync("boss", "wrong")).IsRefused && (await VerifyAsync("cy", "wrong")).IsRefused);

        var later = await Task.WhenAll(((string[])["boss", "boss", "cy", "cy", "dee"]).Select(OpenSessionAsync));

        Assert.Equal(5000, (await administrators.FindAsync(boss.Id, Cancelled))!.Keys.Iterations);
        var raised = await FindAsync("cy");
        Assert.Equal((4200, 4096), (raised.Keys!.Iterations, (await FindAsync("dee")).Keys!.Iterations));
        Assert.True(raised.PasswordStamp.IsSamePassword(cy.PasswordStamp));
        Assert.True(ScramSha256.Matches(raised.Keys, Password));
        await AssertValidAsync([.. sessions, .. later, await OpenSessionAsync("boss")]);
        Assert.Equal(7, (await Sessions.FindAsync(stale.Hash, Cancelled))!.Stamp);
        (await node.LogInAsync($"dee@{Domain}", phone)).Dispose();

        // A login that has read the old row neither lowers the count nor overwrites newer keys.
        Assert.Equal(DirectoryChange.NotFound, await Users.CompleteKeysAsync(cy, old, Cancelled));
        Assert.False(await administrators.RaiseAsync(boss, RandomKeys(), Cancelled));
    }

    [Fact]
    public async Task The_count_of_an_administrator_is_raised_only_after_the_tenant_has_moved_here()
    {
        var administrators = node.Service<AdministratorStore>();
        await node.OkAsync($"admin add boss@{Domain} --tenant {Domain} --password", Password);
        var boss = (await administrators.FindAsync($"boss@{Domain}", Cancelled))!.Id;
        await administrators.SetKeysAsync(boss, PasswordHasher.Hash(Password, 4096), Cancelled);
        foreach (var (command, count) in ((string, int)[])[("hold", 4096), ("finish", 5000)])
        {
            await node.OkAsync($"move {command} ann@{Domain}");

            await AssertValidAsync([await OpenSessionAsync("boss")]);

            Assert.Equal(count, (await administrators.FindAsync(boss, Cancelled))!.Keys.Iterations);
        }
    }

    [Fact]
    public async Task An_unreadable_password_is_not_called_wrong_and_can_be_replaced()
    {
        await node.OkAsync("passwords seal");
        await node.SqlAsync(
            "UPDATE account SET stored_key = $1 WHERE id = $2",
            CredentialColumn.StoredKey.Seal(DataKey.Generate(), new byte[32]), (await FindAsync("ann")).Id.Value);
        await node.OkAsync("passwords unseal");
        var verifier = node.Service<PasswordVerifier>();

        Assert.IsType<SaslAnswer.Unavailable>(await verifier.CheckAsync(new("", $"ann@{Domain}", Password), Cancelled));
        Assert.IsType<SaslAnswer.Unavailable>(await verifier.FindKeysAsync(new($"ann@{Domain}"), Cancelled));
        Assert.Equal(RefusalKind.Unavailable, (await VerifyAsync("ann", Password)).Refusal?.Kind);
        Assert.Equal(1, (await CountAsync()).Unreadable);
        await node.OkAsync($"user passwd ann@{Domain} --password", Password);
        await OpenSessionAsync("ann");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_restore_needs_the_key_of_the_backup_only_in_another_store()
    {
        await node.OkAsync($"admin add boss@{Domain} --tenant {Domain} --password", Password);
        var phone = await AddAppPasswordAsync("ann");
        await node.OkAsync("passwords seal");
        var (backup, restore) = (await node.BackUpAsync(), $"tenant restore-backup {Domain}");
        await node.OkAsync($"user remove bob@{Domain} --for-good --yes");
        await node.OkAsync($"{restore} --backup {ManagedNode.BackupName}");
        await OpenSessionAsync("bob");
        Assert.Equal(0, (await CountAsync()).Plain);
        await using var other = new EncryptedNode();
        await other.InitializeAsync();

        await other.RefusedAsync("--master-key", restore, backup);
        await other.RefusedAsync("needs the master key", $"{restore} --master-key {KeyOf(other)}", backup);
        var without = await other.OkAsync($"{restore} --without-passwords --dry-run", backup);
        await other.OkAsync($"{restore} --master-key {KeyOf(node)}", backup);

        Assert.Contains("does not decrypt", without, StringComparison.Ordinal);
        (await other.LogInAsync($"ann@{Domain}")).Dispose();
        (await other.LogInAsync($"ann@{Domain}", phone)).Dispose();
        Assert.Null((await other.Service<Authenticator>().VerifyAsync($"boss@{Domain}", Password, Cancelled)).Refusal);
        Assert.Equal(new(0, 3, 0), await CountAsync(other));

        static string KeyOf(ManagedNode owner) => owner.Running.Settings["Store:MasterKeyFile"];
    }

    /// <summary>Counts the values that the store's files or a backup contain.</summary>
    protected abstract Task<int> CountInCopiesAsync(List<Verifier> verifiers);

    /// <summary>Searches for all values in one pass.</summary>
    protected static int CountIn(string content, string[] values)
    {
        var (search, found) = (SearchValues.Create(values, StringComparison.Ordinal), new HashSet<string>());
        var byStart = values.ToLookup(value => value[..6]);
        for (var at = 0; content.AsSpan(at).IndexOfAny(search) is >= 0 and var offset; at++)
        {
            at += offset;
            found.UnionWith(byStart[content.Substring(at, 6)]
                .Where(value => content.AsSpan(at).StartsWith(value, StringComparison.Ordinal)));
        }

        return found.Count;
    }

    protected async Task<AccountRecord> FindAsync(string user) =>
        (await Users.FindAccountAsync(user, Domain, Cancelled))!;

    private protected async Task<PasswordCount> CountAsync(ManagedNode? other = null) =>
        await (other ?? node).Service<ISqlEngine>()
            .ReadAsync(session => CredentialTable.CountAsync(session, session.Secrets.Key), Cancelled);

    private protected Task<Outcome<Login>> VerifyAsync(string user, string password) =>
        node.Service<Authenticator>().VerifyAsync($"{user}@{Domain}", password, Cancelled);

    private static ScramKeys RandomKeys() =>
        new([.. new byte[16]], 4096, [.. RandomNumberGenerator.GetBytes(32)], [.. RandomNumberGenerator.GetBytes(32)]);

    private static Verifier[] Of(ScramKeys keys) =>
    [
        new([.. keys.StoredKey], Convert.ToHexStringLower(keys.StoredKey.AsSpan())),
        new([.. keys.ServerKey], Convert.ToHexStringLower(keys.ServerKey.AsSpan())),
    ];

    private static Verifier Of(string text) => new(Encoding.UTF8.GetBytes(text), text);

    /// <summary>Stores a password in every way, and returns the values against which a guess can be tested.</summary>
    private async Task<List<Verifier>> AddEveryKindAsync(string name)
    {
        var (imported, hashes) = (RandomKeys(), Enumerable.Range(0, 2).Select(
            _ => RandomNumberGenerator.GetHexString(32)).ToArray());
        await node.OkAsync($"user add {name}@{Domain} --password", Password);
        await node.OkAsync($"user passwd {name}@{Domain} --password", Password);
        await node.OkAsync($"user add {name}1@{Domain} --hash", $"{{NTLM}}{hashes[0]}");
        await node.OkAsync($"user add {name}2@{Domain} --password", Password);
        await node.OkAsync($"user passwd {name}2@{Domain} --hash", $"{{PLAIN-MD5}}{hashes[1]}");
        await node.OkAsync($"user add {name}3@{Domain} --hash", ScramKeysText.Write(imported));
        await node.OkAsync($"user remove {name}3@{Domain} --yes");
        await node.OkAsync($"admin add {name}4@{Domain} --tenant {Domain} --password", Password);
        await node.OkAsync($"user add {name}5@{Domain} --hash", Bcrypt);
        var hash = (await FindAsync($"{name}5")).ForeignHash!;
        Assert.Null((await VerifyAsync($"{name}5", "abc")).Refusal);
        var replaced = await FindAsync($"{name}5");
        Assert.True(await node.Service<ReplacedHashStore>().MatchesAsync(replaced, hash, Cancelled));
        var digest = HMACSHA256.HashData(replaced.Keys!.StoredKey.AsSpan(), Encoding.UTF8.GetBytes(hash));
        await AddAppPasswordAsync(name);
        var user = await FindAsync(name);
        await node.Running.Node.Store.Passwords.NoteAppPasswordUseAsync(
            user.Id, user.AppPasswords[0].Number, DateTimeOffset.UnixEpoch, Cancelled);
        WebSession[] sessions = [await OpenSessionAsync(name), await OpenSessionAsync($"{name}4")];
        return
        [
            .. Of(user.Keys!), .. Of(imported), .. hashes.Select(Of),
            .. Of(replaced.Keys), Of(Convert.ToBase64String(digest)),
            .. Of((await node.Service<AdministratorStore>().FindAsync($"{name}4@{Domain}", Cancelled))!.Keys),
            Of(Convert.ToBase64String(user.AppPasswords[0].Keys.StoredKey.AsSpan())),
            .. sessions.Select(one => new Verifier(
                [.. Enumerable.Reverse(SessionStamps.BytesOf(one.Stamp)[..6])], $"{one.Stamp}")),
        ];
    }

    private async Task<string> AddAppPasswordAsync(string user) =>
        (await node.RunAsync($"app-password add {user}@{Domain} phone")).Output.Trim().Split(' ')[^1];

    private async Task<WebSession> OpenSessionAsync(string user)
    {
        var login = await VerifyAsync(user, Password);
        Assert.Null(login.Refusal);
        return await AddSessionAsync(login.Value!.Id, login.Value.Stamp);
    }

    private async Task<WebSession> AddSessionAsync(long login, long? stamp = null)
    {
        stamp ??= (await node.Service<Authenticator>().FindAsync(login, Cancelled))!.Stamp;
        var session = new WebSession(RandomNumberGenerator.GetBytes(32), login, stamp.Value, false, default, default);
        await Sessions.AddAsync(session, null, default, Cancelled);
        return session;
    }

    private Task AssertValidAsync(WebSession[] sessions) => Assert.AllAsync(sessions, async session => Assert.Equal(
        (await node.Service<Authenticator>().FindAsync(session.Login, Cancelled))!.Stamp,
        (await Sessions.FindAsync(session.Hash, Cancelled))!.Stamp));

    /// <summary>A value as it appears in a SQLite file, and in a dump of PostgreSQL.</summary>
    protected sealed record Verifier(byte[] Bytes, string Text);
}
