using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Shared.Tests.Sending;

public sealed class SharedCopyTests
{
    private static readonly MailRoute Ann = new(RouteKind.Forward, new(1), new(11));
    private static readonly MailRoute Bob = new(RouteKind.Forward, new(1), new(12));
    private static readonly MailRoute OtherTenant = new(RouteKind.Forward, new(2), new(21));

    [Fact]
    public void Forwarders_of_one_tenant_share_a_copy_and_another_tenant_sends_its_own() => Assert.Equal(
        ["11 12", "21"], SharedCopy.Of([By(Ann), By(OtherTenant), By(Bob)]).Select(UsersWithoutCopy));

    [Fact]
    public void A_copy_that_the_sender_named_is_not_charged_to_a_forwarder()
    {
        var copy = Assert.Single(SharedCopy.Of([By(Ann), By(new(RouteKind.Direct)), By(OtherTenant)]));

        Assert.Equal((RouteKind.Direct, "11 21"), (copy.Target.Route.Kind, UsersWithoutCopy(copy)));
    }

    [Fact]
    public void NOTIFY_NEVER_for_one_recipient_does_not_suppress_the_bounce_for_another() => Assert.Equal(
        NotifyOn.None,
        Assert.Single(SharedCopy.Of([By(Ann) with { Notify = NotifyOn.Never }, By(Bob)])).Recipient.Notify);

    [Fact]
    public void A_forwarder_who_keeps_a_copy_is_listed_for_the_trace_but_needs_no_second_one()
    {
        var copy = Assert.Single(SharedCopy.Of([By(Ann with { HasCopy = true }), By(Bob)]));

        Assert.Equal([Bob.User, Ann.User], copy.Ways.Select(way => way.Route.User));
        Assert.Equal("12", UsersWithoutCopy(copy));
    }

    private static string UsersWithoutCopy(SharedCopy copy) =>
        string.Join(' ', copy.Target.Route.UsersWithoutCopy.Select(user => user.Value));

    private static SmtpRecipient By(MailRoute route) => new(new("any", "a.test"), [])
    {
        Elsewhere = [new("x@far.test", new("far.test", route.Tenant)) { Route = route }],
    };
}
