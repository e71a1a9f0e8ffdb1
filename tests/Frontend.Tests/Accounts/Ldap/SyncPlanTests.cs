using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Http;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Sharing;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts.Ldap;

public sealed class SyncPlanTests
{
    private static readonly DomainRecord Domain = new(new DomainId(1), new TenantId(1), "x.test");

    private readonly DirectoryContents _directory = new();
    private readonly List<StoredUser> _users = [];
    private readonly List<StoredAlias> _aliases = [];
    private readonly List<StoredGroup> _groups = [];
    private long _usersLeft = long.MaxValue;

    private string Warnings => string.Join('\n', _directory.Warnings.ToLines());

    [Fact]
    public void A_tenant_that_matches_needs_no_step_whatever_the_case_and_order_of_values()
    {
        _directory.Users.Add(new("a", "cn=a", ["Lee@x.test", "ANN@X.TEST"]));
        Stored("ann", "a");
        Alias("lee", true, "ann@x.test");
        Assert.Empty(Steps());
    }

    [Fact]
    public void A_full_name_is_set_only_if_the_entry_has_another_one()
    {
        foreach (var (key, name) in new[] { ("ann", "New"), ("bob", "Old"), ("cat", null) })
        {
            _directory.Users.Add(new(key, $"cn={key}", [$"{key}@x.test"]) { DisplayName = name });
            _users.Add(new(_users.Count + 1, new(Domain, key), key, DisplayName: "Old"));
        }

        Assert.Equal(["set-name ann New"], Steps());
    }

    [Fact]
    public void Renames_run_in_an_order_that_frees_each_address_first()
    {
        Entry("a", "bob");
        Entry("b", "cat");
        Stored("ann", "a");
        Stored("bob", "b");
        Assert.Equal(["rename cat was bob", "rename bob was ann"], Steps());
    }

    [Fact]
    public void Two_users_who_swap_addresses_keep_them_and_are_reported()
    {
        Entry("a", "bob");
        Entry("b", "ann");
        Stored("ann", "a");
        Stored("bob", "b");
        Assert.Empty(Steps());
        Assert.Contains("Not renamed", Warnings, StringComparison.Ordinal);
    }

    [Fact]
    public void A_further_address_becomes_the_main_one_in_a_single_step()
    {
        Entry("a", "lee", "ann");
        Stored("ann", "a");
        Alias("lee", true, "ann@x.test");
        Assert.Equal(["rename lee was ann, now an alias"], Steps());
    }

    [Fact]
    public void A_new_person_does_not_get_the_mailbox_of_an_earlier_one_unless_asked()
    {
        Entry("new", "ann");
        Stored("ann", "old");
        Assert.Equal(["suspend ann not in the directory"], Steps());
        Assert.Contains("--relink", Warnings, StringComparison.Ordinal);
        Assert.Equal(["link ann to a new entry"], Steps(relinks: true));
    }

    [Fact]
    public void Local_users_are_linked_or_kept_and_local_aliases_are_never_touched()
    {
        Entry("a", "ann", "info");
        Entry("b", "sales");
        Entry("c", "postmaster");
        Stored("ann", null);
        Stored("local", null);
        Alias("info", false, "local@x.test");
        Alias("sales", false, "local@x.test");
        Assert.Equal(["link ann the local password is deleted"], Steps());
        Assert.Equal(3, _directory.Warnings.Count);
        Assert.Empty(Steps(keepsLocalUsers: true));
    }

    [Fact]
    public void Only_users_whom_a_sync_suspended_are_resumed()
    {
        Entry("a", "ann");
        Entry("b", "bob");
        _users.Add(new(1, new(Domain, "ann"), "a", IsSuspended: true, IsSuspendedBySync: true));
        _users.Add(new(2, new(Domain, "bob"), "b", IsSuspended: true));
        Assert.Equal(["resume ann"], Steps());
    }

    [Fact]
    public void The_last_free_user_slot_goes_to_an_enabled_user()
    {
        _usersLeft = 1;
        _directory.Users.Add(new("a", "cn=a", ["ann@x.test"]) { IsDisabled = true });
        Entry("b", "bob");
        Assert.Equal(["add bob"], Steps());
        Assert.Contains("user limit", Warnings, StringComparison.Ordinal);
    }

    [Fact]
    public void A_contested_address_stays_with_the_user_who_has_it()
    {
        Entry("a", "ann", "info");
        Entry("b", "bob", "info");
        Stored("bob", "b");
        Alias("info", true, "bob@x.test");
        Assert.Equal(["add ann"], Steps());
    }

    [Fact]
    public void Wildcards_markup_and_foreign_domains_are_skipped()
    {
        _directory.Users.Add(new("a", "cn=a", ["*@x.test", "<b>@x.test", "a\u001b@x.test", "ceo@other.test"]));
        Assert.Empty(Steps());
        Assert.Equal(4, _directory.Warnings.Count);
        Assert.DoesNotContain('\u001b', Warnings);
    }

    [Fact]
    public void Nested_groups_with_a_cycle_give_each_recipient_once()
    {
        Entry("a", "ann");
        Entry("b", "bob");
        _directory.Contacts.Add(new("cn=far", "far@elsewhere.test"));
        _directory.Groups.Add(new("cn=all", ["all@x.test"], ["CN=Inner", "cn=a", "cn=printer"]));
        _directory.Groups.Add(new("cn=inner", [], ["cn=all", "cn=a", "cn=b", "cn=far"]));
        Assert.Equal(["add ann", "add bob", "set-alias all ann, bob, far@elsewhere.test"], Steps());
    }

    [Fact]
    public void A_group_that_has_grown_too_large_keeps_its_alias()
    {
        var keys = Enumerable.Range(0, AliasTargets.CountMax + 1).Select(static number => $"u{number}").ToList();
        keys.ForEach(key => Entry(key, key));
        keys.ForEach(key => Stored(key, key));
        _directory.Groups.Add(new("cn=all", ["all@x.test"], keys.ConvertAll(static key => $"cn={key}")));
        _aliases.Add(new(new(Domain, "all"), ["u1@x.test"], IsFromDirectory: true, IsGroup: true));
        Assert.Empty(Steps());
        Assert.Contains("more than 1000 recipients", Warnings, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(100, 10, null, 0, false)]
    [InlineData(100, 11, null, 0, true)]
    [InlineData(100, 11, null, 11, false)]
    [InlineData(100, 12, null, 11, true)]
    [InlineData(100, 1, 0, 0, true)]
    [InlineData(20, 5, null, 0, false)]
    [InlineData(10, 5, null, 0, true)]
    [InlineData(6, 5, null, 0, true)]
    [InlineData(6, 5, 5, 0, false)]
    [InlineData(6, 3, null, 0, true)]
    [InlineData(6, 2, null, 0, false)]
    [InlineData(2, 1, null, 0, false)]
    [InlineData(2, 2, null, 0, true)]
    public void Many_suspensions_need_a_confirmation(int users, int gone, int? limit, int confirmed, bool stops)
    {
        for (var number = 0; number < users; number++)
        {
            Stored($"u{number}", $"u{number}");
            if (number >= gone)
            {
                Entry($"u{number}", $"u{number}");
            }
        }

        Assert.Equal(stops, Plan().ReasonToStop(limit, confirmed) is not null);
    }

    [Theory]
    [InlineData(4, 1, false)]
    [InlineData(4, 2, true)]
    [InlineData(1, 1, true)]
    public void Losing_many_of_few_groups_needs_a_confirmation(int groups, int gone, bool stops)
    {
        string[] further = [.. Enumerable.Range(0, 20).Select(static number => $"a{number}")];
        Entry("a", "ann", further);
        Stored("ann", "a");
        Array.ForEach(further, name => Alias(name, true, "ann@x.test"));
        for (var number = 0; number < groups; number++)
        {
            _aliases.Add(new(new(Domain, $"g{number}"), ["ann@x.test"], IsFromDirectory: true, IsGroup: true));
            _directory.Groups.AddRange(number < gone ? [] : [new($"cn=g{number}", [$"g{number}@x.test"], ["cn=a"])]);
        }

        Assert.Equal(
            stops ? $"The sync would remove {gone} of {groups} group addresses." : null, Plan().ReasonToStop(null, 0));
    }

    [Fact]
    public void A_target_address_forwards_a_new_user_but_an_existing_one_only_on_request()
    {
        foreach (var name in (string[])["new", "old", "local", "moved"])
        {
            _directory.Users.Add(new(name, $"cn={name}", [$"{name}@x.test"]) { Target = $"SMTP:{name}@far.test" });
        }

        _directory.Users.Add(new("own", "cn=own", ["own@x.test"]) { Target = "smtp:Own@x.test" });
        Array.ForEach(["old", "local", "moved", "own"], name => Stored(name, name));
        Alias("local", false, "home@far.test");
        Alias("moved", true, "before@far.test");

        Assert.Equal(["add new forwarded to new@far.test", "forward moved moved@far.test"], Steps());
        Assert.Matches("(?s)local forwarding.*old@far.test: The mail stays here.*--divert", Warnings);
        Assert.Equal(
            ["new", "moved", "old"],
            new SyncPlan(_directory, new([Domain], _users, _aliases, 9), false, false, diverts: true).Steps
                .Select(static step => step.Address.Name));
    }

    [Fact]
    public void Forwarding_follows_a_rename_outlasts_an_absence_and_ends_with_its_attribute()
    {
        _directory.Users.Add(new("a", "cn=a", ["lee@x.test"]) { Target = "ann@far.test" });
        Entry("b", "bob");
        Array.ForEach(["ann", "bob", "cat"], name => Stored(name, name[..1]));
        Array.ForEach(["ann", "bob", "cat"], name => Alias(name, true, $"{name}@far.test"));
        Assert.Equal(["suspend cat not in the directory", "rename lee was ann", "remove-alias bob"], Steps());
    }

    [Fact]
    public void A_contact_gets_aliases_but_never_takes_a_mailbox()
    {
        Stored("ann", null);
        _directory.Contacts.Add(new("cn=c", "c@far.test") { Further = ["c@far.test", "adviser@x.test", "ann@x.test"] });
        Assert.Equal(["set-alias adviser c@far.test"], Steps());
        Assert.StartsWith(
            "ann@x.test: No alias", Assert.Single(_directory.Warnings.ToLines()), StringComparison.Ordinal);
    }

    [Fact]
    public void An_entry_without_an_id_is_skipped_and_its_user_stays()
    {
        Entry("", "ann", "lee");
        Entry("", "new");
        _directory.Users.Add(new("uuid", "cn=b", ["bob@x.test"]) { OtherKeys = ["b"] });
        Stored("ann", "a");
        Stored("bob", "b");
        Alias("lee", true, "ann@x.test");
        Assert.Empty(Steps());
        Assert.Equal(2, _directory.Warnings.Count);
    }

    [Fact]
    public void A_group_whose_members_cannot_all_be_read_keeps_its_alias()
    {
        Entry("a", "ann");
        Stored("ann", "a");
        _directory.Groups.Add(new("cn=all", ["all@x.test"], ["cn=a"]) { IsIncomplete = true });
        _aliases.Add(new(new(Domain, "all"), ["ann@x.test", "bob@x.test"], IsFromDirectory: true));
        Assert.Empty(Steps());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_old_name_of_a_renamed_domain_is_read_as_the_new_one(bool keepsAlias)
    {
        DomainRecord old = new(new DomainId(2), Domain.Tenant, "old.test");
        _directory.Users.Add(new("a", "cn=a", ["ann@old.test"]) { Further = ["lee@old.test"] });
        _directory.Contacts.Add(new("cn=c", "ann@old.test") { Further = ["desk@old.test"] });
        Stored("ann", "a");
        Alias("lee", true, "ann@x.test");
        Alias("desk", true, "ann@x.test");
        _aliases.AddRange(keepsAlias ? [new StoredAlias(new(old, "*"), ["*@x.test"], false)] : []);
        TenantContents tenant = new(keepsAlias ? [Domain, old] : [Domain], _users, _aliases, _usersLeft)
        {
            FormerNames = [new(Domain.Id, old.Name, default, default)],
        };

        Assert.Empty(new SyncPlan(_directory, tenant, false, false).Steps);
        Assert.NotEmpty(new SyncPlan(_directory, tenant with { FormerNames = [] }, false, false).Steps);
    }

    [Fact]
    public void A_rename_lists_tagged_targets_unless_they_are_aliases()
    {
        Entry("a", "lee");
        Stored("ann", "a");
        Alias("shop", false, "ann+shop@x.test");
        Alias("news", false, "ann+news@x.test");
        Alias("ann+news", false, "kim@far.test");
        Assert.Equal("shop", Assert.Single(Assert.Single(Plan().Steps).References).Alias.Name);
    }

    [Fact]
    public void The_alias_of_an_earlier_version_gets_its_group_without_being_removed()
    {
        Entry("a", "ann");
        Stored("ann", "a");
        _aliases.Add(new(new(Domain, "all"), ["ann@x.test"], IsFromDirectory: true, IsGroup: true));
        _directory.Groups.Add(Group("All", "cn=a") with { Addresses = ["all@x.test"] });
        _directory.Groups.Add(Group("Printers", "cn=printer"));

        Assert.Equal(["set-group $All members: 1", "set-alias all ann"], Steps());
    }

    [Fact]
    public void A_contact_with_the_address_of_a_user_makes_that_user_no_member()
    {
        Entry("a", "ann");
        Stored("ann", "a");
        _directory.Contacts.Add(new("cn=c", "ann@x.test"));
        _groups.Add(new(1, "All", "All") { Members = [1] });
        _directory.Groups.Add(Group("All", "cn=c"));

        Assert.Equal(["set-group $All members: 0"], Steps());
    }

    [Fact]
    public void A_group_gets_a_valid_name_and_never_takes_that_of_a_local_group()
    {
        Entry("a", "ann");
        Stored("ann", "a");
        _groups.Add(new(1, "sales", null));
        _directory.Groups.AddRange([Group("Sales", "cn=a"), Group("$R/D @ home ", "cn=a")]);

        Assert.Equal(["set-group $R-D - home members: 1"], Steps());
        Assert.Contains("another group has its name", Warnings, StringComparison.Ordinal);
    }

    [Fact]
    public void A_group_whose_members_cannot_all_be_read_keeps_them()
    {
        _groups.Add(new(1, "All", "All") { Members = [1] });
        _directory.Groups.Add(Group("All") with { IsIncomplete = true });

        Assert.Empty(Steps());
        Assert.Contains("keeps its members", Warnings, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "The sync would remove 1 of 1 groups that have rights.")]
    public void Losing_the_groups_that_have_rights_needs_a_confirmation(bool hasRights, string? reason)
    {
        _groups.Add(new(1, "All", "All", hasRights));

        Assert.Equal(reason, Plan().ReasonToStop(null, 0));
        Assert.Null(Plan().ReasonToStop(null, 1));
    }

    [Fact]
    public void A_user_whose_login_an_earlier_version_has_closed_becomes_a_shared_mailbox()
    {
        _directory.Users.Add(new("a", "cn=a", ["info@x.test"]) { HasNoLogin = true });
        _users.Add(new(1, new(Domain, "info"), "a", HasNoLogin: true));
        Assert.Equal(["close-login info a shared mailbox or a room"], Steps());

        _users[0] = _users[0] with { IsShared = true };
        Assert.Empty(Steps());
    }

    private static DirectoryGroup Group(string name, params string[] members) =>
        new($"cn={name}", [], [.. members]) { Keys = [name], CommonName = name };

    private void Entry(string key, string name, params string[] further) => _directory.Users.Add(
        new(key, $"cn={key}", [$"{name}@x.test"]) { Further = [.. further.Select(static one => $"{one}@x.test")] });

    private void Stored(string name, string? key) => _users.Add(new(_users.Count + 1, new(Domain, name), key));

    private void Alias(string name, bool isFromDirectory, string target) =>
        _aliases.Add(new(new(Domain, name), [target], isFromDirectory));

    private SyncPlan Plan(bool keepsLocalUsers = false, bool relinks = false) =>
        new(_directory, new([Domain], _users, _aliases, _usersLeft) { Groups = _groups }, keepsLocalUsers, relinks);

    private IEnumerable<string> Steps(bool keepsLocalUsers = false, bool relinks = false) =>
        Plan(keepsLocalUsers, relinks).Steps.Select(SyncReports.Describe).Select(static change =>
            $"{change.Action} {change.Address} {change.Detail}"
                .Replace("@x.test", "", StringComparison.Ordinal).Trim());
}
