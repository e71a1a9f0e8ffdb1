using System.Net;
using MailCluster.Actors.JunkControl;
using MailCluster.Remote.BlockLists;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the sections "DnsLists", "Greylisting" and "HeldJunk" of "Smtp".</summary>
internal static class JunkControlOptions
{
    private const int ListsMax = 32;
    private const int ScoreMax = 1000;

    /// <summary>Leaves room for the 32 labels of an IPv6 address in a name of 253 characters.</summary>
    private const int ZoneLengthMax = 189;

    private const int NameLengthMax = 64;

    private static readonly IPNetwork ListAnswers = IPNetwork.Parse("127.0.0.0/8");

    public static DnsListOptions ReadDnsLists(OptionReader reader)
    {
        var preset = new DnsListOptions();
        var options = new DnsListOptions
        {
            Lists = reader.Sections(
                "Lists", "none", "The lists. All are asked at once, through Outbound.Resolvers.", [], ReadList),
            RefuseScore = reader.Number("RefuseScore", preset.RefuseScore, 1, ScoreMax,
                "A client is refused with 550 5.7.1 if the weights of the lists that have it add up to this score."),
            JunkScore = reader.Limit("JunkScore", null, 1, ScoreMax,
                "From this score up to RefuseScore, a client's mail is accepted as junk. If null, no score does that."),
            Timeout = reader.Duration("Timeout", preset.Timeout, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30),
                "How long a client waits for all lists together. A list that answers later does not count."),
            ExemptNetworks = reader.Networks("ExemptNetworks", [], "The clients that are not looked up."),
        };
        if (options.Lists.Length > ListsMax)
        {
            reader.Fault("Lists", $"at most {ListsMax} lists");
        }

        if (options.JunkScore >= options.RefuseScore)
        {
            reader.Fault("JunkScore", "a score below RefuseScore, or null");
        }

        return options;
    }

    public static GreylistOptions ReadGreylisting(OptionReader reader)
    {
        var (preset, second) = (new GreylistOptions(), TimeSpan.FromSeconds(1));
        var options = new GreylistOptions
        {
            IsOn = reader.Flag("Enabled", false,
                "Defers the first attempt of each network, sender and recipient with 450 4.7.1. It is off by default, "
                + "because it delays legitimate mail too."),
            Delay = reader.Duration("Delay", preset.Delay, second, TimeSpan.FromHours(1),
                "A retry is accepted this long after the first attempt."),
            RetryWindow = reader.Duration("RetryWindow", preset.RetryWindow, second, TimeSpan.FromDays(7),
                "A retry that comes later than this counts as a first attempt."),
            KeepKnownFor = reader.Duration("KeepKnownFor", preset.KeepKnownFor, second, TimeSpan.FromDays(366),
                "A client that has retried is not deferred again until it has sent nothing for about this long. The "
                + "default covers monthly newsletters."),
            EntriesMax = reader.Number("MaxEntries", preset.EntriesMax, 10, 100_000_000,
                "The size of the greylist. While it is full, new senders are accepted without delay."),
            ExemptNetworks = reader.Networks("ExemptNetworks", [], "The clients that are never greylisted."),
        };
        if (options.RetryWindow <= options.Delay)
        {
            reader.Fault("RetryWindow", "a time that is longer than Delay");
        }

        return options;
    }

    public static HeldJunkOptions ReadHeldJunk(OptionReader reader) => new()
    {
        Lifetime = reader.Duration("Lifetime", TimeSpan.Zero, TimeSpan.Zero, TimeSpan.FromDays(366),
            "Junk that is held in the queue is deleted after this time, without a bounce. With 0, it stays until an "
            + "administrator releases or removes it."),
        QuarantinedPerTenantMax = reader.Number(
            "MaxQuarantinedPerTenant", new HeldJunkOptions().QuarantinedPerTenantMax, 1, 10_000_000,
            "The size of a tenant's quarantine, in message copies. While it is full, junk goes to the Junk folders."),
    };

    private static DnsList ReadList(OptionReader reader)
    {
        var zone = DomainName.ToAscii(
            reader.Text("Zone", "", "The list's DNS zone, such as \"bl.example.test\".", "none (required)").Trim());
        if (!SenderPattern.IsDomain(zone) || zone.Length > ZoneLengthMax)
        {
            reader.Fault("Zone", "a DNS name without a weight or filter, such as \"bl.example.test\" (required)");
        }

        var name = reader.OptionalText("Name",
            "The name in SMTP replies, the trace and the log. If null, it is the zone. Set it if the zone contains an "
            + "access key.");
        if (name is not null && (name.Length > NameLengthMax || name.Any(static c => c is < ' ' or > '~')))
        {
            reader.Fault("Name", $"at most {NameLengthMax} printable ASCII characters");
        }

        var list = new DnsList(zone, name ?? zone, reader.Number("Weight", 1, -ScoreMax, ScoreMax,
            "Added to the score of a client that the list has. A negative weight makes it an allow list."))
        {
            Answers = reader.Networks("Answers", [],
                "The answers that count, such as \"127.0.0.2\" or \"127.0.0.4/30\". If empty, all count except error "
                + "codes."),
            Mask = reader.Number("Mask", 0, 0, 255,
                "An answer counts only if its last byte has one of these bits (RFC 5782 §2.3). 0 accepts any."),
        };
        if (list.Answers.Any(static network => !ListAnswers.Contains(network.BaseAddress)))
        {
            reader.Fault("Answers", "addresses or networks within 127.0.0.0/8");
        }

        return list;
    }
}
