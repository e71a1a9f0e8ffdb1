using System.Text;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Notices;
using Xunit;

namespace MailCluster.Actors.Tests.Profiles;

public sealed class NoticeFormatTests
{
    [Theory]
    [InlineData("1 4 7 a b@bücher.test", "Account Private", "bücher.test", false)]
    [InlineData("1 96 7 ", "Account Scripts, Push", "7.2.sieve.invalid 7.push.invalid", false)]
    [InlineData("2 130 0 a.test", "Domain Limits, Jobs", "#settings", true)]
    [InlineData("3 1 7 ", "Tenant Directory", "#tenant:7", false)]
    [InlineData("3 16 7 a.test", "Tenant Groups", "a.test", false)]
    [InlineData("4 9 0 gold", "Plan Directory, Mail", "", true)]
    [InlineData("5 128 0 ", "Host Jobs", "#settings", false)]
    public void A_notice_keeps_its_text_and_its_old_form(string line, string meaning, string names, bool hasLimits)
    {
        var notices = NoticeText.Parse(line);

        Assert.Equal(meaning, $"{notices[0].Kind} {notices[0].Topics}");
        Assert.Equal([line + "\n"], NoticeText.Write(notices));
        Assert.Equal(names.Split(' '), OldNotices.NamesOf(notices));
        Assert.Equal(hasLimits, OldNotices.HasLimits(notices));
    }

    [Theory]
    [InlineData("a.test", "2 1 0 a.test")]
    [InlineData("#tenant:7", "3 1 7 ")]
    [InlineData("#settings", "0 128 0 ")]
    [InlineData("", "0 1 0 ")]
    [InlineData("7.2.sieve.invalid", "1 32 7 ")]
    [InlineData("7.push.invalid", "1 64 7 ")]
    [InlineData("7.1.sieve.invalid", "3 32 7 ")]
    [InlineData("0.0.sieve.invalid", "5 32 0 ")]
    public void The_names_of_the_public_events_are_understood(string name, string line) =>
        Assert.Equal(Assert.Single(NoticeText.Parse(line)), OldNotices.Parse(name));

    [Theory]
    [InlineData("other 3 1 7 ", "3 1 7 ")]
    [InlineData("self 3 1 7 ", "")]
    [InlineData("later 6 1 7 ", "0 3 0 ")]
    [InlineData("later 3 256 7 ", "0 3 0 ")]
    public void Notifications_of_other_nodes_and_versions_are_understood(string payload, string line) =>
        Assert.Equal<Notice>(NoticeText.Parse(line), NoticeChannel.Read(payload, "self"));

    [Fact]
    public void Long_addresses_are_split_into_payloads_that_PostgreSQL_accepts()
    {
        var notices = OfUsers(NoticeSet.NoticesMax, user => $"{new string('語', 60)}{user}@a.test");
        string[] payloads = [.. NoticeText.Write(NoticeSet.Reduce(notices))];

        Assert.All(payloads, payload => Assert.InRange(Encoding.UTF8.GetByteCount(payload), 1, 7000));
        Assert.Equal(notices, payloads.SelectMany(payload => NoticeText.Parse(payload)));
    }

    [Fact]
    public void Too_many_accounts_become_their_domain_or_everything()
    {
        var ofDomain = Assert.Single(NoticeSet.Reduce(OfUsers(NoticeSet.NoticesMax + 1, user => $"{user}@a.test")));
        var ofAll = Assert.Single(NoticeSet.Reduce(OfUsers(NoticeSet.NoticesMax + 1, user => $"a@{user}.test")));

        Assert.Equal(new(NoticeKind.Domain, 0, "a.test", Topics.Private | Topics.Directory), ofDomain);
        Assert.Equal(Notice.Everything, ofAll);
    }

    [Theory]
    [InlineData("ann@xn--bcher-kva.test", true)]
    [InlineData("ANN@BÜCHER.test.", true)]
    [InlineData("ann@bucher.test", false)]
    public void A_notice_matches_every_spelling_of_its_address(string cached, bool isChanged)
    {
        var log = new ChangeLog();
        log.Add(OfUsers(1, _ => "Ann@Bücher.test")[0]);
        Assert.Equal(isChanged, log.HasChanged(Dependency.OfName(cached), since: 0));
    }

    private static Notice[] OfUsers(int count, Func<int, string> address) =>
        [.. Enumerable.Range(1, count).Select(id => new Notice(NoticeKind.Account, id, address(id), Topics.Private))];
}
