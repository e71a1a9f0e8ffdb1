using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Smtp;
using Xunit;
using Acting = MailCluster.Shared.Sharing.Acting;

namespace MailCluster.Frontend.Tests.Terms;

/// <summary>This part tests a person in another mailbox. Ann and Bob are members of info@.</summary>
public abstract partial class SwitchSuite
{
    [Fact]
    public async Task A_members_switches_apply_to_the_script_that_he_has_saved_even_after_his_removal()
    {
        var d = await AddTeamAsync();
        await SaveAsync(d, "bob", "his", $"""
            require ["enotify", "vacation"]; redirect "bob@far.{d}"; notify "mailto:n@far.{d}"; vacation "Away.";
            """);
        await SaveAsync(d, "ann", "main", $"""require "include"; include "his"; redirect "ann@far.{d}"; keep;""");
        await node.OkAsync($"user switches bob@{d} --outside-forwarding off --sending off");

        Assert.Equal("ann", await DeliverToTeamAsync(d, 1));
        Has($"\"his\" of info@{d} (to bob@far.{d} and more)", await node.OkAsync($"user remove bob@{d} --yes"));
        Assert.Equal("ann ann", await DeliverToTeamAsync(d, 2));
        await node.OkAsync($"user contain ann@{d} --remove-queued");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Containment_stops_and_lists_a_members_filter_and_the_mail_that_it_has_queued()
    {
        var d = await AddTeamAsync();
        await SaveAsync(d, "bob", "main", $"""require "vacation"; redirect "thief@far.{d}"; vacation "Pay."; keep;""");
        Assert.Equal("customer thief", await DeliverToTeamAsync(d, 1));
        Assert.Equal(0, await CountStoppedAsync(d));

        var shown = await node.OkAsync($"user contain bob@{d}");

        Has($"filter \"main\" of info@{d} (to thief@far.{d})", shown);
        Assert.Equal(2, await CountStoppedAsync(d));
        Assert.Equal("customer thief", await DeliverToTeamAsync(d, 2));
        Has($"thief@far.{d}", await node.OkAsync($"user contain ann@{d} --show"));
        await node.OkAsync($"user contain bob@{d} --remove-queued");
        Assert.Empty(await QueuedAsync(d));
        Has("This works again: filter", await node.OkAsync($"user contain bob@{d} --undo"));
    }

    [Fact]
    public async Task A_script_that_a_contained_member_has_activated_and_his_reply_stay_stopped_when_he_is_removed()
    {
        var d = await AddTeamAsync();
        var (bob, replies) = (await InTeamAsync(d, "bob"), node.Service<IAutoReplyStore>());
        await SaveAsync(d, "ann", "old", "discard;");
        await node.OkAsync($"sieve deactivate info@{d}");
        Assert.True((await node.Service<ISieveScripts>().ActivateAsync(SieveOwner.Of(bob), "old", Cancelled)).IsDone);
        await replies.SetAsync(bob.Mailbox.Mailbox, new("", "Pay.", null, null) { SetBy = bob.Stored }, Cancelled);
        Assert.True(await AnswersAsync());

        Has($"reply of info@{d}", await node.OkAsync($"user contain bob@{d}"));
        Assert.False(await AnswersAsync());
        await DeliverToTeamAsync(d, 1);

        await node.OkAsync($"user remove bob@{d} --yes");
        Assert.False(await AnswersAsync());
        await DeliverToTeamAsync(d, 2);

        async Task<bool> AnswersAsync() => !(await node.Service<SenderReports>().AnswerAsync(
            (await replies.FindAsync(bob.Mailbox.Mailbox, Cancelled))!, bob.Mailbox.Mailbox,
            "Subject: a\r\n\r\n"u8.ToArray(), $"ann@{d}", $"info@{d}", DateTimeOffset.UnixEpoch)).Rows.IsEmpty;
    }

    [Fact]
    public async Task A_leaving_members_filter_stays_and_each_kind_of_removal_names_it()
    {
        var d = await AddTeamAsync();
        await node.OkAsync($"group add --tenant {d} desk");
        await node.OkAsync($"group add-member --tenant {d} desk bob@{d}");
        await node.OkAsync($"shared-mailbox add-member info@{d} $desk");
        await SaveAsync(d, "bob", "main", $$"""if true { redirect "crm@far.{{d}}"; } keep;""");
        Assert.Equal("crm", await DeliverToTeamAsync(d, 1));

        foreach (var removal in (string[])
        [
            $"shared-mailbox remove-member info@{d} bob@{d}", $"group remove-member --tenant {d} desk bob@{d}",
            $"group remove --tenant {d} desk", $"user remove bob@{d} --yes",
        ])
        {
            Has($"\"main\" of info@{d} (to crm@far.{d})", await node.OkAsync(removal));
        }

        Assert.Equal("crm crm", await DeliverToTeamAsync(d, 2));
        Assert.Equal(0, await CountStoppedAsync(d));
        await node.OkAsync($"user contain info@{d} --remove-queued");
    }

    [Fact]
    public async Task Removing_a_contained_member_does_not_release_what_his_filter_has_queued()
    {
        var d = await AddTeamAsync();
        await SaveAsync(d, "bob", "main", $"""redirect "thief@far.{d}"; keep;""");
        Assert.Equal("thief", await DeliverToTeamAsync(d, 1));

        await node.OkAsync($"user contain bob@{d}");
        await node.OkAsync($"user remove bob@{d} --yes");

        Assert.Equal(1, await CountStoppedAsync(d));
        await node.OkAsync($"user contain info@{d} --remove-queued");
    }

    [Fact]
    public async Task A_mailbox_without_sending_refuses_its_address_in_the_login_the_envelope_and_From()
    {
        var d = await AddTeamAsync();
        var (info, ann, bob) = ($"info@{d}", $"ann@{d}", $"bob@{d}");
        using var own = await ConnectAsync<SmtpClient>("submission", bob);
        using var both = await ConnectAsync<SmtpClient>("submission", $"{info}*{bob}");
        await SendAsync(own, info, $"kim@far.{d}", sender: bob);

        await node.OkAsync($"user switches {info} --sending off");

        Assert.Equal(1, await CountStoppedAsync(d));
        foreach (var (client, from, sender)
            in new[] { (both, bob, bob), (own, bob, info), (own, info, bob), (own, $"{info}, {bob}", bob) })
        {
            var refusal = await Assert.ThrowsAsync<SmtpCommandException>(() => SendAsync(client, from, ann, sender));
            Has("Sending is turned off", refusal.Message);
        }

        await SendAsync(own, bob, ann);
        await node.OkAsync($"user contain {bob} --remove-queued");
    }

    [Fact]
    public async Task An_owners_switch_or_containment_closes_the_shared_folders_also_in_an_open_session()
    {
        var d = await AddTeamAsync();
        await node.OkAsync($"share add ann@{d} bob@{d} --folder INBOX");
        await node.OkAsync($"user switches bob@{d} --imap on");
        using var bob = await node.LogInAsync($"bob@{d}");
        var inbox = await bob.GetFolderAsync($"Other Users/info@{d}/INBOX", Cancelled);
        await inbox.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        Assert.Equal("ann info", await SharedInboxesAsync($"bob@{d}"));

        await node.OkAsync($"user contain ann@{d}");
        Assert.Equal("info", await SharedInboxesAsync($"bob@{d}"));
        await node.OkAsync($"tenant switches {d} --imap off");
        Assert.Equal("", await SharedInboxesAsync($"bob@{d}"));
        await Assert.ThrowsAnyAsync<Exception>(() => inbox.SearchAsync(MailKit.Search.SearchQuery.All, Cancelled));
    }

    [Fact]
    public async Task A_master_grants_only_to_others_and_containment_stops_those_grants()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"user add cat@{d} --password", ManagedNode.Password);
        await node.OkAsync($"group add --tenant {d} desk");
        await node.OkAsync($"group add-member --tenant {d} desk bob@{d}");
        await node.OkAsync($"master-login grant bob@{d}");
        using var master = await node.LogInAsync($"ann@{d}*bob@{d}");

        foreach (var himself in (string[])["BOB", "$desk", "anyone"])
        {
            var refusal = await Assert.ThrowsAsync<ImapCommandException>(
                () => master.Inbox.SetAccessRightsAsync(himself, new("lr"), Cancelled));
            Has("master login", refusal.Message);
        }

        await master.Inbox.SetAccessRightsAsync("cat", new("lr"), Cancelled);
        Has($"share \"INBOX\" of ann@{d} (to cat@{d})", await node.OkAsync($"master-login revoke bob@{d}"));
        Assert.Equal("ann", await SharedInboxesAsync($"cat@{d}"));
        await node.OkAsync($"user contain bob@{d}");
        Assert.Equal("", await SharedInboxesAsync($"cat@{d}"));
        await node.OkAsync($"user remove bob@{d} --yes");
        Assert.Equal("", await SharedInboxesAsync($"cat@{d}"));
    }

    private static void Has(string expected, string text) => Assert.Contains(expected, text, StringComparison.Ordinal);

    private static string LocalParts(IEnumerable<string> addresses) =>
        string.Join(' ', addresses.Select(address => address.Split('@')[0]).Order(StringComparer.Ordinal));

    private async Task<string> AddTeamAsync()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"shared-mailbox add info@{d}");
        await node.OkAsync($"shared-mailbox add-member info@{d} ann@{d} --rights write,send");
        await node.OkAsync($"shared-mailbox add-member info@{d} bob@{d} --rights write,send");
        return d;
    }

    private async Task<Acting> InTeamAsync(string d, string member) => new(
        (await node.Service<AccountDirectory>().FindLoginAsync($"{member}@{d}", Cancelled))!.Id,
        (await node.Service<AccountDirectory>().FindLoginAsync($"info@{d}", Cancelled))!.Id);

    private async Task SaveAsync(string d, string member, string name, string script)
    {
        var (scripts, owner) = (node.Service<ISieveScripts>(), SieveOwner.Of(await InTeamAsync(d, member)));
        Assert.Equal(SieveOutcome.Done, await scripts.PutAsync(owner, name, Encoding.UTF8.GetBytes(script), Cancelled));
        Assert.Equal(SieveOutcome.Done, await scripts.ActivateAsync(owner, name, Cancelled));
    }

    /// <summary>Returns the queued recipients, which are committed together with the mailbox's copy.</summary>
    private async Task<string> DeliverToTeamAsync(string d, int number)
    {
        await ReceiveAsync(d, "info");
        await WaitForMessagesAsync(d, number, "info");
        return LocalParts((await QueuedAsync(d)).Select(row => row.Envelope.Recipient));
    }

    private async Task<int> CountStoppedAsync(string d)
    {
        var gate = new SenderStatusCheck(
            node.Service<AccountDirectory>(), node.Service<MailboxOwners>(), node.Service<IShareStore>());
        var obstacles = await Task.WhenAll((await QueuedAsync(d)).Select(row => gate.FindObstacleAsync(row).AsTask()));
        return obstacles.Count(obstacle => obstacle is not null);
    }

    private async Task<string> SharedInboxesAsync(string reader)
    {
        using var client = await node.LogInAsync(reader);
        var folders = await client.GetFoldersAsync(client.PersonalNamespaces[0], cancellationToken: Cancelled);
        return LocalParts(folders.Select(folder => folder.FullName.Split('/'))
            .Where(path => path is [_, _, "INBOX"]).Select(path => path[1]));
    }
}
