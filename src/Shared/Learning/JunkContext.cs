using System.Runtime.InteropServices;

namespace MailCluster.Shared.Learning;

/// <summary>
/// Holds the model's data besides its weights: the reputation of proved domains, the languages in which the host has
/// seen enough wanted mail, and each tenant's corrections (decision 83).
/// </summary>
internal sealed class JunkContext
{
    public static readonly JunkContext Empty = new([], []);

    /// <summary>Each takes 232 bytes. Rescues come first, and all of them fit.</summary>
    private const int CorrectionsMax = 16_000;

    /// <summary>A user's correction is compared with this many of the user's latest junk lessons.</summary>
    private const int RetractionsMax = 100;

    private readonly Dictionary<(FactKind Kind, long Subject), Audience> _facts;
    private readonly ILookup<TenantId, Correction> _corrections;

    private JunkContext(IEnumerable<Fact> facts, IEnumerable<Correction> corrections)
    {
        _facts = facts.ToDictionary(static fact => (fact.Kind, fact.Subject), static fact => fact.Audience);
        _corrections = corrections.ToLookup(static one => one.Teacher.Tenant);
    }

    /// <summary>The numbers are stored.</summary>
    private enum FactKind : long
    {
        FamiliarLanguage = 0,
        JunkDomain = 1,
        WantedDomain = 2,
        KeptNotices = 3,
    }

    /// <param name="trusted">Those of the lessons that the weights were built from.</param>
    public static JunkContext Of(IReadOnlyList<JunkSample> all, JunkSample[] trusted, int lessonsMin) => new(
        [.. FindLanguages(trusted, lessonsMin), .. FindNotices(trusted, lessonsMin), .. FindReputations(trusted)],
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
            MemoryMarshal.Cast<byte, Fact>(bytes[sizeof(long)..end]).ToArray(),
            MemoryMarshal.Cast<byte, Correction>(bytes[end..]).ToArray());
    }

    public byte[] Write()
    {
        Fact[] facts = [.. _facts.Select(static each => new Fact(each.Key.Kind, each.Key.Subject, each.Value))];
        Correction[] corrections = [.. _corrections.SelectMany(static tenant => tenant)];
        var first = MemoryMarshal.AsBytes(facts.AsSpan());
        return [.. BitConverter.GetBytes((long)first.Length), .. first, .. MemoryMarshal.AsBytes(corrections.AsSpan())];
    }

    /// <summary>Returns the reasons why the words of a message are not enough to call it junk.</summary>
    public List<string> DoubtsAbout(MessageProfile message, JunkReader reader)
    {
        List<string> doubts = [];
        if (message.Sender.IsProved ? !Holds(FactKind.JunkDomain, message.Sender.Domain, reader) : message.MayBeProved)
        {
            doubts.Add("its domain is not known for junk");
        }

        if (Holds(FactKind.WantedDomain, message.Sender.Domain, reader))
        {
            doubts.Add("users want mail from its domain");
        }

        if (!Holds(FactKind.FamiliarLanguage, message.Style.Language, reader))
        {
            doubts.Add("few wanted messages are in its language");
        }

        return doubts;
    }

    /// <summary>Returns whether the model has learned newsletters and invoices in the message's language.</summary>
    public bool KnowsNotices(MessageProfile message, JunkReader reader) =>
        Holds(FactKind.KeptNotices, message.Style.Language, reader);

    /// <summary>Returns for whom in the tenant a correction makes the message junk, or wanted.</summary>
    public HashSet<(Audience Audience, bool IsJunk)> CorrectionsOf(TenantId tenant, MessageProfile message) =>
    [
        .. _corrections[tenant].Where(one => one.AppliesTo(message.Sender, message.Features))
            .Select(static one => (one.Teacher.Audience, one.IsJunk)),
    ];

    /// <summary>The words of one tenant count only for that tenant, so the same holds for its language.</summary>
    private static IEnumerable<Fact> FindLanguages(JunkSample[] samples, int lessonsMin) =>
        from language in samples.DistinctBy(static sample => (sample.IsJunk, sample.Checksum))
            .GroupBy(static sample => sample.Style.Language)
        let wanted = language.Where(static sample => !sample.IsJunk).ToArray()
        where wanted.Length * 2 >= lessonsMin && wanted.Length * JunkTraining.BoostMax >= language.Count()
        select new Fact(
            FactKind.FamiliarLanguage, language.Key, JunkTraining.MainTeacher(wanted, lessonsMin).Audience);

    /// <summary>Notices are HTML mail that users keep without answering it. Each proved domain counts once.</summary>
    private static IEnumerable<Fact> FindNotices(JunkSample[] samples, int lessonsMin) =>
        from language in samples
            .Where(static sample => sample is { Kind: LessonKind.Kept, Style.IsHtml: true, Sender.IsProved: true })
            .GroupBy(static sample => sample.Style.Language)
        where language.DistinctBy(static sample => sample.Sender.Domain).Count() * 5 >= lessonsMin
        select new Fact(FactKind.KeptNotices, language.Key, JunkTraining.MainTeacher(language, lessonsMin).Audience);

    /// <summary>
    /// Users count, not messages. Some users move a shop's advertising to Junk while others keep its invoices, so a
    /// domain is known for junk only if a large majority says so.
    /// </summary>
    private static IEnumerable<Fact> FindReputations(JunkSample[] samples) =>
        from domain in samples.Where(static sample => sample.Sender.IsProved)
            .GroupBy(static sample => sample.Sender.Domain, static sample => (sample.IsJunk, sample.Teacher))
        let users = domain.Distinct().ToLookup(static vote => vote.IsJunk, static vote => vote.Teacher)
        let isJunk = users.Contains(true)
        where !isJunk || users[true].Count() > 3 * users[false].Count()
        select new Fact(
            isJunk ? FactKind.JunkDomain : FactKind.WantedDomain, domain.Key,
            users[isJunk].Aggregate(static (all, one) => all.And(one)).Audience);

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

    private bool Holds(FactKind kind, long subject, JunkReader reader) =>
        _facts.TryGetValue((kind, subject), out var audience) && audience.Includes(reader);

    private readonly record struct Fact(FactKind Kind, long Subject, Audience Audience);
}
