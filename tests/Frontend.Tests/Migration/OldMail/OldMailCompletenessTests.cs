using MailCluster.Admin.Migration.OldMail;
using MailCluster.Testing;
using Xunit;
using static MailCluster.Frontend.Tests.Migration.OldMail.OldMailNode;

namespace MailCluster.Frontend.Tests.Migration.OldMail;

/// <summary>No mail is lost or doubled. The servers act as the bug reports of other sync programs describe.</summary>
[Trait("Tier", "full")]
public sealed class OldMailCompletenessTests(SqliteOldMailNode node) : IClassFixture<SqliteOldMailNode>, IAsyncLifetime
{
    private readonly OldImapServer _old = new(node.Certificate);
    private string _user = "";
    private volatile bool _isRepaired;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _user = await node.AddUserAsync();

    public async ValueTask DisposeAsync()
    {
        await node.StopAsync(_user);
        _old.Dispose();
    }

    /// <summary>See imapsync issues 79 and 119, offlineimap issues 62 and 429, and imap-backup issue 218.</summary>
    [Theory]
    [InlineData("{0} NO [UNAVAILABLE] UID FETCH Server error while fetching messages")]
    [InlineData("* 1 FETCH (UID 1 BODY[] NIL)\r\n{0} OK FETCH Completed")]
    [InlineData("{0} OK done")]
    public async Task Messages_that_the_server_withholds_for_a_while_arrive_with_a_later_pass(string answer)
    {
        _old.Folders["INBOX"] = new("", Numbered(2));
        _old.Intercept = (line, output) => !_isRepaired && IsDownload(line) && Answer(line, output, answer);
        Assert.Equal(2, (await CopyAsync()).SkippedCount);

        _isRepaired = true;

        var view = await node.WaitAsync(_user, view => view.Copied >= 2);
        Assert.Equal((2, 0, 0), (view.Copied, view.SkippedCount, view.Skipped.Count));
        Assert.Equal(["INBOX 1 None", "INBOX 2 None"], await node.ListMailAsync(_user));
    }

    /// <summary>See mailcore2 issue 1445.</summary>
    [Theory]
    [InlineData("* 2 FETCH (UID 2 FLAGS () RFC822.SIZE 17)\r\n{0} OK done")]
    [InlineData("{0} OK done")]
    public async Task Messages_that_a_listing_omits_are_reported_and_arrive_with_a_later_pass(string answer)
    {
        _old.Folders["INBOX"] = new("", Numbered(2));
        _old.Intercept = (line, output) => !_isRepaired && line.Contains("INTERNALDATE", StringComparison.Ordinal)
            && Answer(line, output, answer);
        Assert.Equal(1, (await CopyAsync()).SkippedCount);

        _isRepaired = true;

        Assert.Equal(2, (await node.WaitAsync(_user, view => view is { Copied: >= 2, SkippedCount: 0 })).Copied);
        Assert.Equal(["INBOX 1 None", "INBOX 2 None"], await node.ListMailAsync(_user));
    }

    /// <summary>Dovecot does this by default (imap_fetch_failure).</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(5_000_000)]
    public async Task A_damaged_message_at_which_the_server_disconnects_is_skipped(int padding)
    {
        _old.Folders["INBOX"] = new("", new(1, 1), new(2, 2, Padding: padding), new(3, 3));
        _old.Intercept = static (line, output) =>
        {
            if (!IsDownload(line) || line.Split(' ')[3] is "1" or "3")
            {
                return false;
            }

            output.WriteLine("* BYE FETCH failed: Internal error occurred. Refer to server log for more information.");
            output.Flush();
            throw new IOException();
        };

        var view = await CopyAsync();

        Assert.Equal(OldMailSkipReason.MessageUnreadable, Assert.Single(view.Skipped).Reason);
        Assert.Equal(["INBOX 1 None", "INBOX 3 None"], await node.ListMailAsync(_user));
    }

    /// <summary>A client without MOVE leaves the original behind. Here, any client may expunge it.</summary>
    [Fact]
    public async Task A_message_is_copied_although_its_deleted_original_was()
    {
        _old.Folders["INBOX"] = new("", new OldMessage(1, 1, "\\Deleted"));
        _old.Folders["Work"] = new("", new OldMessage(1, 1));

        await CopyAsync();

        Assert.Equal(["INBOX 1 Deleted", "Work 1 None"], await node.ListMailAsync(_user));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_second_import_with_another_spelling_of_the_login_doubles_nothing(bool isGmail)
    {
        using var old = new OldImapServer(node.Certificate) { IsGmail = isGmail };
        old.Folders["INBOX"] = new("", Numbered(2));
        await CopyAsync(LoginAt(old));
        await node.StopAsync(_user);

        var view = await CopyAsync(LoginAt(old) with { User = "Ann" });

        Assert.Equal(["INBOX 1 None", "INBOX 2 None"], await node.ListMailAsync(_user));
        Assert.Equal(2, view.Copied);
    }

    /// <summary>Another account can have the same message, as a colleague's often does.</summary>
    [Fact]
    public async Task The_mail_of_a_second_account_is_not_taken_for_moved_mail_of_the_first()
    {
        using var other = new OldImapServer(node.Certificate);
        _old.Folders["INBOX"] = new("", Numbered(1));
        other.Folders["INBOX"] = new("", new OldMessage(1, 2));
        other.Folders["Work"] = new("", Numbered(1));
        await CopyAsync();
        await node.StopAsync(_user);

        await CopyAsync(LoginAt(other) with { User = "bob" });

        Assert.Equal(["INBOX 1 None", "INBOX 2 None", "Work 1 None"], await node.ListMailAsync(_user));
    }

    [Fact]
    public async Task Mail_whose_places_a_crash_has_lost_is_not_doubled_by_a_new_UIDVALIDITY()
    {
        _old.Folders["INBOX"] = new("", Numbered(2));
        await CopyAsync();
        await node.StopAsync(_user);
        Assert.NotEmpty(await node.SqlAsync("DELETE FROM import_mark WHERE source LIKE 'seen.%' RETURNING source"));
        await CopyAsync();

        _old.Folders["INBOX"] = new("", Numbered(3)) { UidValidity = 8 };

        await node.WaitAsync(_user, view => view.Copied >= 3);
        Assert.Equal(["INBOX 1 None", "INBOX 2 None", "INBOX 3 None"], await node.ListMailAsync(_user));
    }

    [Fact]
    public async Task Mail_that_was_deleted_here_does_not_come_back()
    {
        _old.Folders["Work"] = new("", Numbered(1));
        await CopyAsync();
        await node.StopAsync(_user);
        using var client = await node.LogInAsync(_user);
        var folder = await client.GetFolderAsync("Work", Cancel);
        await folder.DeleteAsync(Cancel);
        await CopyAsync();

        _old.Folders["Work"] = new("", Numbered(2)) { UidValidity = 8 };

        await node.WaitAsync(_user, view => view.Copied >= 2);
        Assert.Equal(["Work 2 None"], await node.ListMailAsync(_user));
    }

    /// <summary>The old provider would ban this host's address. See also mailcow issues 4276 and 4711.</summary>
    [Fact]
    public async Task A_password_that_is_changed_during_a_turn_is_tried_once_in_it()
    {
        _old.Folders["INBOX"] = new("", Numbered(1));
        _old.Intercept = (line, output) => IsDownload(line)
            ? throw new IOException()
            : _old.Connections > 1 && Refuse(line, output, "[AUTHENTICATIONFAILED] wrong");

        await node.BeginAsync(_user, LoginAt(_old));

        await Until.TrueAsync(() => _old.Connections >= 4);
        Assert.Equal(OldMailProblem.LoginRefused, (await node.WaitAsync(_user, OldMailState.Failed)).Problem);
        Assert.Equal(4, _old.Connections);
    }

    private static bool Answer(string command, TextWriter output, string answer)
    {
        output.WriteLine(answer.Replace("{0}", command.Split(' ')[0], StringComparison.Ordinal));
        return true;
    }

    private async Task<OldMailView> CopyAsync(OldMailLogin? login = null)
    {
        await node.BeginAsync(_user, login ?? LoginAt(_old));
        return await node.WaitAsync(_user, OldMailState.Following);
    }
}
