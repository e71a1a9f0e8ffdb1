namespace MailCluster.Shared.Learning;

/// <summary>Hashes of a message's From address. Both are 0 unless it has exactly one.</summary>
/// <param name="Domain">0 unless SPF or DKIM has proved the domain, or a sending service has signed.</param>
internal readonly record struct JunkSender(long Address, long Domain)
{
    public bool IsProved => Domain != 0;

    /// <summary>The key for all addresses of the domain together.</summary>
    public JunkSender WholeDomain() => new(0, Domain);
}

/// <param name="Language">A result of <see cref="LanguageGuess"/>, or 0 for junk that version 0.7.0 has read.</param>
internal readonly record struct TextStyle(int Language, bool IsHtml);

/// <summary>All that the classifier knows about a message.</summary>
/// <param name="Features">Distinct hashes in ascending order.</param>
internal sealed record MessageProfile(uint[] Features, TextStyle Style, JunkSender Sender)
{
    /// <summary>A DNS failure has left open whether the sender is proved.</summary>
    public bool MayBeProved { get; init; }

    /// <summary>The sender is proved, but not by DMARC.</summary>
    public bool IsWeaklyProved { get; init; }
}

/// <summary>A message that a user has treated as junk or as wanted.</summary>
/// <param name="Features">Distinct hashes in ascending order.</param>
internal sealed record JunkSample(JunkReader Teacher, bool IsJunk, uint[] Features)
{
    public TextStyle Style { get; init; }

    public JunkSender Sender { get; init; }

    public LessonKind Kind { get; init; }

    /// <summary>The time of the lesson in Unix milliseconds.</summary>
    public long At { get; init; }

    /// <summary>The same for all copies of a message.</summary>
    public long Checksum => Features.Sum(static hash => (long)hash);
}
