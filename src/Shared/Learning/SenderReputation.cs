namespace MailCluster.Shared.Learning;

/// <summary>The mail of proved senders that has reached users, and that they could therefore report.</summary>
/// <param name="Since">The start of the counted time in Unix milliseconds. Earlier reports do not count.</param>
/// <param name="Copies">The counts by address, and by <see cref="JunkSender.WholeDomain"/>.</param>
internal sealed record SenderVolumes(long Since, IReadOnlyDictionary<JunkSender, long> Copies)
{
    public static readonly SenderVolumes None = new(0, new Dictionary<JunkSender, long>());
}

/// <summary>Decides which proved addresses and domains are known for junk or for wanted mail (decision 83).</summary>
internal static class SenderReputation
{
    /// <summary>Fewer reports are no reputation, however little the sender has sent.</summary>
    private const int ReportsMin = 5;

    /// <summary>At least one in this many delivered copies must have been reported.</summary>
    public const int CopiesPerReportMax = 3;

    /// <summary>The reporting users must outnumber those who want the mail by more than this factor.</summary>
    private const int Majority = 3;

    /// <summary>A domain is known for junk only if this many of its addresses have been reported.</summary>
    private const int AddressesMin = 3;

    /// <summary>A reputation reaches beyond the main reporter only if others have added this many reports.</summary>
    private const int OtherReportsMin = 2;

    /// <summary>Returns the number of reports of each address and domain whose volume can matter.</summary>
    public static Dictionary<JunkSender, int> CountReports(IEnumerable<JunkSample> lessons) => lessons
        .Where(static lesson => lesson is { IsJunk: true, Sender.IsProved: true })
        .SelectMany(static lesson => new[] { lesson.Sender, lesson.Sender.WholeDomain() })
        .CountBy(static sender => sender).Where(static reports => reports.Value >= ReportsMin).ToDictionary();

    public static List<JunkFact> Find(IEnumerable<JunkSample> lessons, SenderVolumes volumes)
    {
        List<JunkFact> facts = [];
        var counted = volumes.Copies.Keys.Where(static sender => sender.Address != 0)
            .ToLookup(static sender => sender.WholeDomain());
        var current = lessons.Where(lesson => lesson.Sender.IsProved && (!lesson.IsJunk || lesson.At >= volumes.Since));
        foreach (var domain in current.GroupBy(static lesson => lesson.Sender.WholeDomain()))
        {
            var whole = new Evidence(domain, volumes.Copies.GetValueOrDefault(domain.Key));
            if (whole.IsWanted)
            {
                facts.Add(new(JunkFactKind.WantedDomain, domain.Key.Domain, whole.Supporters));
                continue;
            }

            var isJunkDomain = whole.IsJunk && whole.ReportedAddresses >= AddressesMin;
            if (isJunkDomain)
            {
                facts.Add(new(JunkFactKind.JunkDomain, domain.Key.Domain, whole.Reporters));
            }

            var addresses = domain.ToLookup(static lesson => lesson.Sender);
            foreach (var sender in addresses.Select(static address => address.Key).Union(counted[domain.Key]))
            {
                var own = new Evidence(addresses[sender], volumes.Copies.GetValueOrDefault(sender));
                facts.AddRange(FactsOf(sender.Address, own, isJunkDomain));
            }
        }

        return facts;
    }

    private static IEnumerable<JunkFact> FactsOf(long address, Evidence own, bool isJunkDomain)
    {
        if (own.IsJunk)
        {
            yield return new(JunkFactKind.JunkAddress, address, own.Reporters);
        }

        if (own.IsWanted)
        {
            yield return new(JunkFactKind.WantedAddress, address, own.Supporters);
        }

        if (isJunkDomain && own.IsTolerated)
        {
            yield return new(JunkFactKind.ToleratedAddress, address, Audience.Everybody);
        }
    }

    /// <summary>The lessons about one address or domain, and the number of its delivered copies.</summary>
    private sealed class Evidence(IEnumerable<JunkSample> lessons, long copies)
    {
        private readonly JunkSample[] _reports = [.. lessons.Where(static lesson => lesson.IsJunk)];
        private readonly JunkSample[] _wanted = [.. lessons.Where(static lesson => !lesson.IsJunk)];

        public bool IsJunk => _reports.Length >= ReportsMin && !IsTolerated;

        public bool IsWanted => _reports.Length == 0 && _wanted.Length > 0;

        /// <summary>Some users want the mail, or most of it has drawn no report.</summary>
        public bool IsTolerated => IsDisputed || IsRarelyReported;

        public int ReportedAddresses => _reports.DistinctBy(static report => report.Sender).Count();

        public Audience Reporters => JunkTraining.SoleTeacher(_reports, OtherReportsMin).Audience;

        public Audience Supporters => JunkTraining.SoleTeacher(_wanted, othersMin: 1).Audience;

        private bool IsDisputed => _wanted.Length > 0 && CountUsers(_reports) <= Majority * CountUsers(_wanted);

        private bool IsRarelyReported => copies >= CopiesPerReportMax && copies > _reports.Length * CopiesPerReportMax;

        private static int CountUsers(JunkSample[] some) => some.DistinctBy(static lesson => lesson.Teacher).Count();
    }
}
