using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Access.SecondFactors;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using OtpNet;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

public sealed class SecondFactorTests(AccessNode node) : IClassFixture<AccessNode>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private OwnFactorOperations Factors => node.Get<OwnFactorOperations>();

    /// <summary>The last six digits of the SHA-1 values in RFC 6238 appendix B.</summary>
    [Theory]
    [InlineData(59, "287082")]
    [InlineData(1111111109, "081 804")]
    [InlineData(20000000000, "３５３１３０")]
    public void The_codes_of_the_rfc_are_accepted_as_people_type_them(long seconds, string code)
    {
        var (secret, time) =
            (Encoding.ASCII.GetBytes("12345678901234567890"), DateTimeOffset.FromUnixTimeSeconds(seconds));

        Assert.Equal(seconds / 30, OneTimeCodes.FindStep(secret, code, time.AddSeconds(30)));
        Assert.Null(OneTimeCodes.FindStep(secret, code, time.AddSeconds(60)));
    }

    [Fact]
    public async Task A_code_and_a_recovery_code_are_each_accepted_once()
    {
        await node.AddTenantAsync("once.test");
        var (ann, secret) = ((await LogInAsync("ann@once.test")).Caller, OneTimeCodes.MakeSecret());
        var first = CodeOf(secret);
        Assert.True(
            (await Factors.AddAuthenticatorAppAsync(ann, OneTimeCodes.MakeSecret(), first, Cancelled)).IsRefused);
        var recovery = (await Factors.AddAuthenticatorAppAsync(ann, secret, first, Cancelled)).Value!.Codes;
        Assert.NotNull(await Factors.VerifyCodeAsync(ann, first, Cancelled));
        node.Move(TimeSpan.FromSeconds(30));

        foreach (var code in (string[])[CodeOf(secret), $" {recovery[0].ToUpperInvariant()} "])
        {
            var attempts = await Task.WhenAll(
                Enumerable.Range(0, 8).Select(_ => Factors.VerifyCodeAsync(ann, code, Cancelled)));
            Assert.Single(attempts, refusal => refusal is null);
        }

        await Factors.RenewRecoveryCodesAsync(ann, Cancelled);
        Assert.NotNull(await Factors.VerifyCodeAsync(ann, recovery[1], Cancelled));
        Assert.DoesNotContain(secret, await node.OkAsync("audit --json"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Too_many_wrong_codes_in_a_row_block_the_app_until_a_recovery_code_is_used()
    {
        await node.AddTenantAsync("guess.test");
        var (ann, secret) = ((await LogInAsync("ann@guess.test")).Caller, OneTimeCodes.MakeSecret());
        var recovery = (await Factors.AddAuthenticatorAppAsync(ann, secret, CodeOf(secret), Cancelled)).Value!.Codes;

        Assert.Null(await VerifyAfterAsync(OwnFactorOperations.WrongCodesMax - 1));
        Assert.Null(await VerifyAfterAsync(1));
        var blocked = await VerifyAfterAsync(OwnFactorOperations.WrongCodesMax);
        Assert.StartsWith("Too many wrong codes", blocked?.Detail, StringComparison.Ordinal);
        Assert.Null(await Factors.VerifyCodeAsync(ann, recovery[0], Cancelled));
        Assert.Null(await VerifyAfterAsync(0));

        async Task<Refusal?> VerifyAfterAsync(int wrong)
        {
            await Task.WhenAll(
                Enumerable.Range(0, wrong).Select(_ => Factors.VerifyCodeAsync(ann, "xxxxxx", Cancelled)));
            node.Move(TimeSpan.FromSeconds(30));
            return await Factors.VerifyCodeAsync(ann, CodeOf(secret), Cancelled);
        }
    }

    [Fact]
    public async Task With_a_second_factor_mail_logins_take_only_app_passwords_until_it_is_reset()
    {
        const string Ann = "ann@mail.test";
        var own = await node.AddTenantAsync("mail.test");
        var device = (await node.OkAsync($"app-password add {Ann} phone")).Split(' ')[^1];
        Assert.Equal((true, true, true), await MailLoginsAsync(Ann, AccessNode.Password));
        Assert.True((await node.Get<Authenticator>().VerifyAsync(Ann, device, Cancelled)).IsRefused);

        var secret = OneTimeCodes.MakeSecret();
        await Factors.AddAuthenticatorAppAsync((await LogInAsync(Ann)).Caller, secret, CodeOf(secret), Cancelled);

        // The console login puts the main password into the cache of recent logins.
        Assert.Equal(SecondStep.Verify, (await LogInAsync(Ann)).Step);
        Assert.Equal((false, false, false), await MailLoginsAsync(Ann, AccessNode.Password));
        Assert.Equal((true, true, false), await MailLoginsAsync(Ann, device));
        Assert.StartsWith("totp\t", await node.OkAsync($"second-factor show {Ann}"), StringComparison.Ordinal);
        await node.OkAsync($"second-factor reset {Ann}", own);
        Assert.Equal(SecondStep.None, (await LogInAsync(Ann)).Step);
        Assert.Equal((true, true, true), await MailLoginsAsync(Ann, AccessNode.Password));
    }

    [Fact]
    public async Task A_requirement_covers_users_and_administrators_and_only_the_host_lifts_its_own()
    {
        var own = await node.AddTenantAsync("must.test");
        await node.Get<AdministratorOperations>()
            .AddAsync(Caller.Host, new("boss", AccessNode.Password, Tenant: "must.test"), Cancelled);
        Assert.Equal((true, true, true), await MailLoginsAsync("ann@must.test", AccessNode.Password));

        await node.OkAsync("second-factor require must.test");

        Assert.Equal((false, false, false), await MailLoginsAsync("ann@must.test", AccessNode.Password));
        Assert.Equal(SecondStep.Enrol, (await LogInAsync("ann@must.test")).Step);
        var (boss, secret) = ((await LogInAsync("boss")).Caller, OneTimeCodes.MakeSecret());
        await Factors.AddAuthenticatorAppAsync(boss, secret, CodeOf(secret), Cancelled);
        Assert.Equal(RefusalKind.Conflict, (await Factors.RemoveAsync(boss, SecondFactorsView.Totp, Cancelled))?.Kind);
        await node.OkAsync("second-factor require must.test", own);
        await node.RefusedAsync("second-factor require must.test --undo", own, "The host requires");
        await node.OkAsync("second-factor reset boss");
        Assert.Equal(SecondStep.Enrol, (await LogInAsync("boss")).Step);
        Assert.Contains(
            "boss\tfactors: Authenticator app -> -", await node.OkAsync("audit --limit 1"), StringComparison.Ordinal);
    }

    private string CodeOf(string secret) => new Totp(Base32Encoding.ToBytes(secret)).ComputeTotp(node.Now.UtcDateTime);

    private async Task<Login> LogInAsync(string name) =>
        (await node.Get<Authenticator>().VerifyAsync(name, AccessNode.Password, Cancelled)).Value!;

    /// <summary>Asks the three questions that all mail logins lead to: password, SCRAM, and Kerberos or NTLM.</summary>
    private async Task<(bool Plain, bool Scram, bool Ticket)> MailLoginsAsync(string address, string password)
    {
        var verifier = node.Get<PasswordVerifier>();
        var keys = (SaslAnswer.Keys)await verifier.FindKeysAsync(new(address), Cancelled);
        return (
            await verifier.CheckAsync(new("", address, password), Cancelled) is SaslAnswer.PasswordAccepted,
            ScramSha256.IndexOfMatch([keys.Value, .. keys.AppPasswords.Select(one => one.Keys)], password) >= 0,
            await verifier.FindAccountAsync(new(address), Cancelled) is SaslAnswer.Account { Identity: not null });
    }
}
