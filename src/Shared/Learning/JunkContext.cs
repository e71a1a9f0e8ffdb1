using System.Runtime.InteropServices;

namespace MailCluster.Shared.Learning;

/// <summary>
/// Holds the model's data besides its weights: the reputation of proved senders, the languages in which the host has
/// seen enough wanted mail, and each tenant's corrections (decision 83).
/// </summary>
internal sealed class JunkContext
{
    public static readonly JunkContext Empty = new([], []);

    /// <summary>Each takes 232 bytes. Rescues come first, and all of them fit.</summary>
    private const int CorrectionsMax = 16_000;

    /// <summary>A user's correction is compared with this many of the user's latest junk lessons.</summary>
    private const int RetractionsMax = 100;

    private readonly Dictionary<(JunkFactKind Kind, long Subject), Audience> _facts;
    private readonly ILookup<TenantId, Correction> _corrections;

    private JunkContext(IEnumerable<JunkFact> facts, IEnumerable<Correction> corrections)
    {
        _facts = facts.ToDictionary(static fact => (fact.Kind, fact.Subject), static fact => fact.Audience);
        _corrections = corrections.ToLookup(static one => one.Teacher.Tenant);
    }

    /// <param name="trusted">Those of the lessons that the weights were built from.</param>
    public static JunkContext Of(
        IReadOnlyList<JunkSample> all, JunkSample[] trusted, int lessonsMin, SenderVolumes volumes) => new(
        [
            .. FindLanguages(trusted, lessonsMin), .. FindNotices(trusted, lessonsMin),
            .. SenderReputation.Find(trusted, volumes).DistinctBy(static fact => (fact.Kind, fact.Subject)),
        ],
        FindCorrections(all, trusted));

    /// <param name="bytes">Empty for a model of version 0.7.0, which is then in doubt about every message.</param>
    public static JunkContext Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return Empty;
        }

        var end = sizeof(long) + (int)BitConverter.ToInt64(bytes);
        return new(
            MemoryMarshal.Cast<byte, JunkFact>(bytes[sizeof(long)..end]).ToArray(),
            MemoryMarshal.Cast<byte, Correction>(bytes[end..]).ToArray());
    }

    public byte[] Write()
    {
        JunkFact[] facts =
            [.. _facts.Select(static each => new JunkFact(each.Key.Kind, each.Key.Subject, each.Value))];
        Correction[] corrections = [.. _corrections.SelectMany(static tenant => tenant)];
        var first = MemoryMarshal.AsBytes(facts.AsSpan());
        return [.. BitConverter.GetBytes((long)first.Length), .. first, .. MemoryMarshal.AsBytes(corrections.AsSpan())];
    }

    /// <summary>Returns the reasons why the words of a message are not enough to call it junk.</summary>
    public List<string> DoubtsAbout(MessageProfile message, JunkReader reader)
    {
        List<string> doubts = [];
        if (message.Sender.IsProved ? !IsKnownForJunk(message.Sender, reader) : message.MayBeProved)
        {
            doubts.Add("its sender is not known for junk");

            // The weights take a missing DMARC pass for a sign of junk, which would use up the first doubt.
            if (message.IsWeaklyProved)
            {
                doubts.Add("its sender is proved without DMARC");
            }
        }

        if (message.Sender.IsProved && IsWanted(message.Sender, reader))
        {
            doubts.Add("users want mail from its sender");
        }

        if (!Holds(JunkFactKind.FamiliarLanguage, message.Style.Language, reader))
        {
            doubts.Add("few wanted messages are in its language");
        }

        return doubts;
    }

    /// <summary>Returns whether the model has learned newsletters and invoices in the message's language.</summary>
    public bool KnowsNotices(MessageProfile message, JunkReader reader) =>
        Holds(JunkFactKind.KeptNotices, message.Style.Language, reader);

    /// <summary>Returns for whom in the tenant a correction makes the message junk, or wanted.</summary>
    public HashSet<(Audience Audience, bool IsJunk)> CorrectionsOf(TenantId tenant, MessageProfile message) =>
    [
        .. _corrections[tenant].Where(one => one.AppliesTo(message.Sender, message.Features))
            .Select(static one => (one.Teacher.Audience, one.IsJunk)),
    ];

    /// <summary>The words of one tenant count only for that tenant, so the same holds for its language.</summary>
    private static IEnumerable<JunkFact> FindLanguages(JunkSample[] samples, int lessonsMin) =>
        from language in samples.DistinctBy(static sample => (sample.IsJunk, sample.Checksum))
            .GroupBy(static sample => sample.Style.Language)
        let wanted = language.Where(static sample => !sample.IsJunk).ToArray()
        where wanted.Length * 2 >= lessonsMin && wanted.Length * JunkTraining.BoostMax >= language.Count()
        select new JunkFact(
            JunkFactKind.FamiliarLanguage, language.Key, JunkTraining.MainTeacher(wanted, lessonsMin).Audience);

    /// <summary>Notices are HTML mail that users keep without answering it. Each proved domain counts once.</summary>
    private static IEnumerable<JunkFact> FindNotices(JunkSample[] samples, int lessonsMin) =>
        from language in samples
            .Where(static sample => sample is { Kind: LessonKind.Kept, Style.IsHtml: true, Sender.IsProved: true })
            .GroupBy(static sample => sample.Style.Language)
        where language.DistinctBy(static sample => sample.Sender.Domain).Count() * 5 >= lessonsMin
        select new JunkFact(
            JunkFactKind.KeptNotices, language.Key, JunkTraining.MainTeacher(language, lessonsMin).Audience);

    /// <summary>A user whom the own colleagues contradict cannot make mail junk for them.</summary>
    private static IEnumerable<Correction> FindCorrections(IReadOnlyList<JunkSample> all, JunkSample[] trusted)
    {
        var users = trusted.Select(static sample => sample.Teacher).ToHashSet();
        var tenants = users.Select(static user => user.Tenant).ToHashSet();
        var junk = all.Where(static sample => sample.IsJunk).OrderByDescending(static sample => sample.At)
            .ToLookup(static sample => sample.Teacher);
        var corrections =
            from lesson in all
            let isRescue = lesson.Kind == LessonKind.NotJunk
            where isRescue || !users.Contains(lesson.Teacher)
            orderby isRescue descending, lesson.At descending
            let isPersonal = lesson.IsJunk && tenants.Contains(lesson.Teacher.Tenant)
            let correction = new Correction(lesson, isPersonal ? lesson.Teacher : new(lesson.Teacher.Tenant, default))
            where lesson.IsJunk || !junk[lesson.Teacher].Take(RetractionsMax)
                .Any(later => later.At > lesson.At && correction.AppliesTo(later.Sender, later.Features))
            select correction;
        return corrections.Take(CorrectionsMax);
    }

    private bool Holds(JunkFactKind kind, long subject, JunkReader reader) =>
        _facts.TryGetValue((kind, subject), out var audience) && audience.Includes(reader);

    private bool IsKnownForJunk(JunkSender sender, JunkReader reader) =>
        Holds(JunkFactKind.JunkAddress, sender.Address, reader)
        || (Holds(JunkFactKind.JunkDomain, sender.Domain, reader)
            && !Holds(JunkFactKind.ToleratedAddress, sender.Address, reader));

    private bool IsWanted(JunkSender sender, JunkReader reader) =>
        Holds(JunkFactKind.WantedDomain, sender.Domain, reader)
        || Holds(JunkFactKind.WantedAddress, sender.Address, reader);
}
