using System.Collections.Immutable;
using MailCluster.Actors.Feedback;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the section "Reports".</summary>
internal static class ReportSettings
{
    public static ReportOptions Read(OptionReader reader)
    {
        var options = new ReportOptions
        {
            Reads = reader.Flag("Read", false,
                $"Reads the reports and complaints that arrive for {ReportOptions.LocalPart}, postmaster and abuse in "
                + "each hosted domain. \"mailcluster init\" turns this on."),
            HoldAfter = reader.Limit("HoldAfterComplaints", null, 1, 10_000,
                "A user's new mail is held once it has drawn this many complaints in 24 hours. If null, "
                + "no mail is held."),
            ComplaintSigners = ImmutableArray.CreateRange(
                reader.Texts("ComplaintSigners", [],
                    "The From addresses, or domains with their subdomains, whose signed complaints count. If empty, "
                    + "all count, but redacted ones only once per message."),
                static name => name.Contains('@', StringComparison.Ordinal) ? name : DomainName.ToAscii(name)),
            SendsDmarc = reader.Flag("SendDmarc", false,
                "Sends daily DMARC aggregate reports to the domains that ask for them. It needs SenderChecks."),
            SendsTls = reader.Flag("SendTls", false, "Sends daily TLS reports to the domains that ask for them."),
            From = reader.OptionalText("From",
                "The author of the reports that are sent. Its domain must be hosted here and have a DKIM key."),
            PerDayMax = reader.Number("MaxPerDay", new ReportOptions().PerDayMax, 1, 1_000_000,
                "Further reports of a day are dropped."),
        };
        if (options.From is null ? options.SendsDmarc || options.SendsTls
            : !MailAddressText.TrySplitNew(options.From, false, out _, out _, out _))
        {
            reader.Fault("From", "an address in a hosted domain (required with SendDmarc or SendTls)");
        }

        return options;
    }
}
