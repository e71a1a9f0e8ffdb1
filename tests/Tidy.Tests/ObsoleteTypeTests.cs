using System.Runtime.Versioning;
using System.Text;
using MailCluster.Shared;
using MailCluster.Shared.Pop3;
using Xunit;
using Old = MailCluster.Frontend.Options;

namespace MailCluster.Tidy.Tests;

/// <summary>Checks that code written against version 0.3.0 still compiles and works.</summary>
[Obsolete("These tests use obsolete types.")]
[SupportedOSPlatform("linux")]
public sealed class ObsoleteTypeTests
{
    [Fact]
    public void The_old_enums_can_be_read_from_the_options_and_compared()
    {
        var options = Old.ConfigurationLoader.Load(null).Options;
        Old.SmtpRole role = options.Smtp.Bindings[0].Role;
        Old.LoginType login = (options.Pop3 with { LoginType = Old.LoginType.PlainTextLogin }).LoginType;

        Assert.True(role == Old.SmtpRole.Gateway);
        Assert.True(options.Smtp.Bindings[0].Role != Old.SmtpRole.Submission);
        Assert.Equal("PlainTextLogin", login.ToString());
    }

    [Fact]
    public void The_old_login_type_can_be_set_on_a_POP3_session()
    {
        Pop3LoginType login = Pop3LoginType.PlainTextAuthentication;
        Pop3SessionOptions options = new() { LoginType = login };

        Assert.Equal(Shared.Sasl.LoginType.PlainTextAuthentication, options.LoginType);
    }

    [Fact]
    public void The_old_quota_notice_is_still_written()
    {
        byte[] notice = Shared.Mailboxes.QuotaNotice.Write(
            "alice@example.test", new BodyId(1), 9 << 20, 10 << 20, DateTimeOffset.UnixEpoch);

        Assert.Contains("holds 9 MiB of the 10 MiB", Encoding.UTF8.GetString(notice), StringComparison.Ordinal);
    }
}
