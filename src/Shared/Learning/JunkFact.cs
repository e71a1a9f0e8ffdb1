namespace MailCluster.Shared.Learning;

/// <summary>The numbers are stored. A release ignores those that it does not know.</summary>
internal enum JunkFactKind : long
{
    FamiliarLanguage = 0,
    JunkDomain = 1,
    WantedDomain = 2,
    KeptNotices = 3,
    JunkAddress = 4,
    WantedAddress = 5,

    /// <summary>The address does not share the bad reputation of its domain.</summary>
    ToleratedAddress = 6,
}

/// <summary>An entry of a <see cref="JunkContext"/>. It is stored as bytes, so the layout must not change.</summary>
/// <param name="Subject">A language, or the hash of a domain or an address.</param>
internal readonly record struct JunkFact(JunkFactKind Kind, long Subject, Audience Audience);
