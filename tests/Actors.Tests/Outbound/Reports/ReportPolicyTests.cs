using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound.Reports;

[Trait("Requirement", "EX07-RFC-3461")]
public sealed class ReportPolicyTests
{
    [Theory]
    [InlineData(NotifyOn.None, true, true, false)]
    [InlineData(NotifyOn.Never, false, false, false)]
    [InlineData(NotifyOn.Failure, true, false, false)]
    [InlineData(NotifyOn.Delay, false, true, false)]
    [InlineData(NotifyOn.Success, false, false, true)]
    [InlineData(NotifyOn.Success | NotifyOn.Failure | NotifyOn.Delay, true, true, true)]
    public void A_sender_gets_the_DSNs_that_NOTIFY_requests(NotifyOn notify, bool failure, bool delay, bool success)
    {
        bool IsDue(ReportedAction action) => ReportPolicy.IsDue("alice@example.test", notify, action);

        Assert.Equal(failure, IsDue(ReportedAction.Failed));
        Assert.Equal(delay, IsDue(ReportedAction.Delayed));
        Assert.Equal(success, IsDue(ReportedAction.Delivered));
        Assert.Equal(success, IsDue(ReportedAction.Relayed));
        Assert.Equal(success, IsDue(ReportedAction.Expanded));
    }

    [Fact]
    public void The_null_sender_gets_no_DSN()
    {
        const NotifyOn all = NotifyOn.Success | NotifyOn.Failure | NotifyOn.Delay;

        Assert.All(Enum.GetValues<ReportedAction>(), x => Assert.False(ReportPolicy.IsDue("", all, x)));
        Assert.All(Enum.GetValues<ReportedAction>(), x => Assert.False(ReportPolicy.IsDue("", NotifyOn.None, x)));
    }

    [Fact]
    public void One_DSN_lists_the_recipients_of_an_attempt_that_requested_it()
    {
        var reply = new RemoteReply(550, "5.1.1", "User unknown");
        ReportedRecipient[] all =
        [
            new("a@x.test", ReportedAction.Failed, reply, NotifyOn.None),
            new("b@x.test", ReportedAction.Failed, reply, NotifyOn.Never),
            new("c@x.test", ReportedAction.Relayed, reply, NotifyOn.Success),
            new("d@x.test", ReportedAction.Relayed, reply, NotifyOn.Failure),
        ];

        Assert.Equal(["a@x.test", "c@x.test"], ReportPolicy.Due("alice@example.test", all).Select(x => x.Address));
        Assert.Empty(ReportPolicy.Due("", all));
    }
}
