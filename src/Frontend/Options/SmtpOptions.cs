using System.Collections.Immutable;

namespace MailCluster.Frontend.Options;

public sealed record SmtpOptions(ImmutableArray<SmtpBindingOptions> Bindings)
{
    public SenderCheckOptions SenderChecks { get; init; } = new();

    internal static SmtpOptions Read(OptionReader reader) => new(reader.Sections(
        "Bindings",
        "gateway, submission and submissions on loopback",
        "The SMTP listeners. The defaults are gateway on port 2525, submission on port 2587 and submissions on port "
        + "2465 (implicit TLS). They listen only on 127.0.0.1 and [::1], so a first start needs no privileges and "
        + "exposes nothing. Setting this list replaces all three.",
        [
            SmtpBindingOptions.Demo("gateway", Shared.Smtp.SmtpRole.Gateway, BindingTls.StartTls, 2525),
            SmtpBindingOptions.Demo("submission", Shared.Smtp.SmtpRole.Submission, BindingTls.StartTls, 2587),
            SmtpBindingOptions.Demo("submissions", Shared.Smtp.SmtpRole.Submission, BindingTls.Implicit, 2465),
        ],
        SmtpBindingOptions.Read))
    {
        SenderChecks = reader.Section(
            "SenderChecks",
                "The settings for SPF, DKIM, ARC and DMARC, shared by all listeners that enable "
                + "SenderChecks.", SenderCheckOptions.Read),
    };
}
