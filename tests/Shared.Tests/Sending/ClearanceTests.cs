using MailCluster.Shared.Sending;
using Xunit;

namespace MailCluster.Shared.Tests.Sending;

/// <summary>Tests the gate for mail that leaves (invariants I12 and I13).</summary>
public sealed class ClearanceTests
{
    private static readonly TenantId A = new(1);
    private static readonly TenantId B = new(2);
    private static readonly AccountId Ann = new(10);
    private static readonly AccountId Amy = new(11);

    private static readonly MailOrigin Honest = new(OriginKind.User, A, Ann, AddressProof.Login, AddressProof.Login);
    private static readonly MailOrigin Forging = Honest with { Sender = AddressProof.None, Author = AddressProof.None };
    private static readonly MailOrigin Verified = MailOrigin.Outsider(AddressProof.Spf, AddressProof.Dkim);

    private static readonly MailRoute Direct = new(RouteKind.Direct);
    private static readonly MailRoute ByAmy = new(RouteKind.Forward, A, Amy);
    private static readonly MailRoute ByAlias = new(RouteKind.Forward, A);

    [Fact]
    public void Only_an_origin_that_owns_its_sender_may_name_a_remote_recipient()
    {
        Assert.Null(Clearance.Decide(Forging, Direct, A));
        Assert.Null(Clearance.Decide(Verified, Direct, A));
        Assert.Equal((false, SignatureKind.Author, A, PoolKind.Own), Terms(Honest, Direct, A));
        Assert.Equal((false, SignatureKind.Author, default, PoolKind.Own), Terms(MailOrigin.Host, Direct, default));
    }

    [Fact]
    public void A_forward_keeps_only_a_sender_that_a_login_in_the_forwarding_tenant_has_proved()
    {
        Assert.False(Clearance.Decide(Honest, ByAmy, A)!.RewritesSender);
        Assert.All(
            [Forging, Verified, MailOrigin.Unchecked, MailOrigin.Host, Honest with { Tenant = B }],
            origin => Assert.True(Clearance.Decide(origin, ByAmy, A)!.RewritesSender));
        Assert.True(Clearance.Decide(Honest, ByAlias with { Tenant = B }, A)!.RewritesSender);
        Assert.False(Clearance.Decide(Verified, new(RouteKind.ForwardToRelayHost, A), A)!.RewritesSender);
    }

    [Fact]
    public void The_From_domain_signs_a_forward_only_if_a_login_or_RelayFrom_has_proved_it()
    {
        Assert.Equal((true, SignatureKind.Author, B, PoolKind.Forward), Terms(Honest with { Tenant = B }, ByAmy, A));
        Assert.Equal(SignatureKind.Author, Clearance.Decide(MailOrigin.Host, ByAmy, A)!.Signature);
        Assert.All(
            [Verified, Honest with { Author = AddressProof.None }, Honest.EditedBy(B, false), Honest.EditedBy(A, true)],
            origin => Assert.Equal(SignatureKind.Envelope, Clearance.Decide(origin, ByAmy, A)!.Signature));
        Assert.Equal(Honest, Honest.EditedBy(A, isAuthorChanged: false));
    }

    [Fact]
    public void Each_copy_counts_against_whoever_has_caused_it()
    {
        var (reply, report) =
            (MailOrigin.Generated(OriginKind.Reply, A, Amy), MailOrigin.Generated(OriginKind.Report, A, Amy));

        Assert.Equal(new(ChargeKind.OwnLimit, A, Ann), ChargeOf(Honest, Direct));
        Assert.Equal(new(ChargeKind.OwnLimit, A, Ann), ChargeOf(Forging, ByAlias));
        Assert.Equal(new(ChargeKind.BudgetOrDelay, A, Amy), ChargeOf(Honest, ByAmy));
        Assert.Equal(new(ChargeKind.BudgetOrDelay, A, default), ChargeOf(Honest with { Tenant = B }, ByAlias));
        Assert.Equal(new(ChargeKind.BudgetOrDelay, A, default), ChargeOf(Verified, new(RouteKind.Return, A)));
        Assert.Equal(new(ChargeKind.BudgetOrDelay, A, default), ChargeOf(Honest, new(RouteKind.TenantRedirect, A)));
        Assert.Equal(new(ChargeKind.BudgetOrDrop, A, Amy), ChargeOf(reply, Direct));
        Assert.Equal(new(ChargeKind.BudgetOrDrop, A, Amy), ChargeOf(reply, ByAlias));
        Assert.Equal(new(ChargeKind.BudgetOrDelay, A, Amy), ChargeOf(report, Direct));
    }

    [Fact]
    public void Incoming_mail_for_a_relay_host_is_unchanged_unsigned_and_unlimited()
    {
        var relayed = new MailRoute(RouteKind.RelayHost);

        Assert.Equal((false, SignatureKind.None, default, PoolKind.None), Terms(Verified, relayed, A));
        Assert.Equal(default, ChargeOf(Verified, relayed));
        Assert.Equal(SignatureKind.Author, Clearance.Decide(Honest, relayed, A)!.Signature);
        Assert.Equal(new(ChargeKind.OwnLimit, A, Ann), ChargeOf(Honest, relayed));
    }

    [Fact]
    public void Redirects_and_replies_that_a_user_causes_are_counted_also_for_a_relay_host()
    {
        var reply = MailOrigin.Generated(OriginKind.Reply, A, Ann);
        var redirected = new MailRoute(RouteKind.ForwardToRelayHost, A, Ann);

        Assert.Equal(new(ChargeKind.BudgetOrDrop, A, Ann), ChargeOf(reply, new(RouteKind.RelayHost)));
        Assert.Equal(new(ChargeKind.BudgetOrDelay, A, Ann), ChargeOf(Honest, redirected));
        Assert.Equal(default, ChargeOf(Verified, redirected));
    }

    [Fact]
    public void The_mail_of_a_user_changes_tenant_only_with_both_addresses_proved()
    {
        Assert.All([Honest, MailOrigin.Host, MailOrigin.Unchecked], one => Assert.True(Clearance.MayChangeTenant(one)));
        Assert.False(Clearance.MayChangeTenant(Honest with { Sender = AddressProof.None }));
        Assert.False(Clearance.MayChangeTenant(Honest with { Author = AddressProof.None }));
    }

    private static Charge ChargeOf(MailOrigin origin, MailRoute route) => Clearance.Decide(origin, route, A)!.Charge;

    private static (bool, SignatureKind, TenantId, PoolKind) Terms(MailOrigin origin, MailRoute route, TenantId queue)
    {
        var clearance = Clearance.Decide(origin, route, queue)!;
        return (clearance.RewritesSender, clearance.Signature, clearance.Signer, clearance.Pool);
    }
}
