using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp.Grammar;

namespace MailCluster.Shared.Smtp;

/// <summary>Builds and caches a listener's greeting and its replies to EHLO, HELO and HELP.</summary>
internal sealed class SmtpAnnouncements
{
    // These three arrays are indexed by SaslChannel.
    private readonly ImmutableArray<ImmutableArray<string>> _mechanisms;
    private readonly ImmutableArray<EsmtpExtensions> _extensions;
    private readonly ImmutableArray<SmtpEffect.Reply> _ehlo;
    private readonly FrozenDictionary<string, SmtpEffect.Reply> _supported;

    public SmtpAnnouncements(SmtpSessionOptions options)
    {
        _mechanisms =
        [
            .. Enum.GetValues<SaslChannel>().Select(channel => options.AuthMechanisms
                .Where(name => SaslMechanisms.Fits(name, channel, options.RequireTlsForPlaintextAuth))
                .ToImmutableArray()),
        ];
        _extensions = [.. Enum.GetValues<SaslChannel>().Select(channel => Extend(options, channel))];
        _ehlo = [.. _mechanisms.Select((names, channel) => RenderEhlo(options, names, (SaslChannel)channel))];
        _supported = options.SaslSupportedText.Distinct(StringComparer.Ordinal).ToFrozenDictionary(
            x => x, x => new SmtpEffect.Reply(new SmtpReply(334, null, x + " supported")), StringComparer.Ordinal);
        OffersTokens = TokenExchange.IsAmong(options.AuthMechanisms);
        Greeting = new(new SmtpReply(220, null, $"{options.HostName} {options.Banner ?? "ESMTP MailCluster"}"));
        Helo = new(new SmtpReply(250, null, options.HostName));
        Help = new(new SmtpReply(214, "2.0.0", "Commands:", string.Join(' ', SmtpCommandTable.Verbs)));
    }

    /// <summary>The greeting, which begins with the host name (RFC 5321 §4.2.4).</summary>
    public SmtpEffect.Reply Greeting { get; }

    public SmtpEffect.Reply Helo { get; }

    public SmtpEffect.Reply Help { get; }

    /// <summary>The EHLO reply (RFC 5321 §4.1.1.1). It omits STARTTLS once TLS is active (RFC 3207 §4.2).</summary>
    public SmtpEffect.Reply Ehlo(SaslChannel channel) => _ehlo[(int)channel];

    /// <summary>The EHLO reply for a client that may use XCLIENT.</summary>
    public SmtpEffect.Reply EhloWithXclient(SmtpSessionOptions options, SaslChannel channel) =>
        RenderEhlo(options, _mechanisms[(int)channel], channel, "XCLIENT ADDR");

    public bool Offers(string mechanism, SaslChannel channel) => _mechanisms[(int)channel].Contains(mechanism);

    public bool OffersTokens { get; }

    public bool OffersAny => _mechanisms[(int)SaslChannel.BoundTls].Length > 0;

    /// <summary>The extensions whose parameters MAIL and RCPT accept after EHLO.</summary>
    public EsmtpExtensions Extensions(SaslChannel channel) => _extensions[(int)channel];

    /// <summary>
    /// Returns a reply such as "334 NTLM supported" to send instead of the empty challenge, or null
    /// (OXSMTP-SASL-01..03).
    /// </summary>
    public SmtpEffect.Reply? SupportedText(string mechanism) => _supported.GetValueOrDefault(mechanism);

    private EsmtpExtensions Extend(SmtpSessionOptions options, SaslChannel channel) =>
        EsmtpExtensions.Always
        | (OffersAny ? EsmtpExtensions.Auth : EsmtpExtensions.None)
        | (options.OffersReports ? EsmtpExtensions.Reports : EsmtpExtensions.None)
        | (OffersRequireTls(options, channel) ? EsmtpExtensions.RequireTls : EsmtpExtensions.None);

    /// <summary>REQUIRETLS is offered only on connections that already use TLS (RFC 8689 §2).</summary>
    private static bool OffersRequireTls(SmtpSessionOptions options, SaslChannel channel) =>
        options.OffersRequireTls && channel != SaslChannel.Clear;

    private static SmtpEffect.Reply RenderEhlo(
        SmtpSessionOptions options, ImmutableArray<string> mechanisms, SaslChannel channel, params string[] more)
    {
        List<string> lines =
        [
            options.HostName,
            "PIPELINING",
            "SIZE " + options.MaxMessageSize.ToString(CultureInfo.InvariantCulture),
            "8BITMIME",
            "CHUNKING",
            "BINARYMIME",
            "SMTPUTF8",
            "ENHANCEDSTATUSCODES",
            .. more,
        ];
        if (options.OffersReports)
        {
            lines.Add("DSN");
        }

        if (OffersRequireTls(options, channel))
        {
            lines.Add("REQUIRETLS");
        }

        if (options.OffersStartTls && channel == SaslChannel.Clear)
        {
            lines.Add("STARTTLS");
        }

        if (mechanisms.Length > 0)
        {
            lines.Add("AUTH " + string.Join(' ', mechanisms));
            if (options.AnnouncesObsoleteAuth)
            {
                lines.Add("AUTH=" + string.Join(' ', mechanisms));
            }
        }

        return new(new SmtpReply(250, null, [.. lines]));
    }
}
