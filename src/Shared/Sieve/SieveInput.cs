namespace MailCluster.Shared.Sieve;

/// <summary>Data that a script needs and that is not in the input yet.</summary>
internal abstract record SieveNeed
{
    /// <summary>Set <see cref="SieveInput.Body"/>.</summary>
    public sealed record Body : SieveNeed;

    /// <summary>Set <see cref="SieveInput.Folders"/>.</summary>
    public sealed record Folders : SieveNeed;

    /// <summary>Add the key to <see cref="SieveInput.Duplicates"/>.</summary>
    public sealed record Duplicate(string Key) : SieveNeed;

    /// <summary>Add this need to <see cref="SieveInput.Scripts"/>.</summary>
    /// <param name="From">The level of the script that includes it.</param>
    public sealed record Script(string Name, bool IsGlobal, SieveLevel From) : SieveNeed;
}

/// <summary>One string that the "body" test searches (RFC 5173 §5.2). Its texts are <see cref="RawText"/>.</summary>
/// <param name="ContentType">Type and subtype in lower case.</param>
/// <param name="Content">
/// The decoded content. A multipart contributes its prologue and its epilogue, and an attached message its header.
/// </param>
/// <param name="Text">The text for ":text", without markup, or null if the part is not text.</param>
internal sealed record SieveBodyPart(string ContentType, string Content, string? Text);

/// <param name="Raw">The undecoded body as <see cref="RawText"/>, or null if the message is only a header.</param>
internal sealed record SieveBody(string? Raw, IReadOnlyList<SieveBodyPart> Parts)
{
    /// <summary>The message as the outermost MIME part.</summary>
    public SievePart Root { get; init; } = new(null, Raw ?? "", []);
}

/// <summary>A MIME part, as "foreverypart" visits it (RFC 5703 §3).</summary>
/// <param name="header">Null for the message itself, whose header a script may have edited.</param>
/// <param name="text">The decoded content in <see cref="RawText"/>. It is empty unless the part is text.</param>
internal sealed class SievePart(Lazy<SieveHeader>? header, string text, IReadOnlyList<SievePart> children)
{
    public SieveHeader? Header => header?.Value;

    public string Text => text;

    public IReadOnlyList<SievePart> Children => children;

    /// <summary>Returns this part and all within it, depth first.</summary>
    public IEnumerable<SievePart> Walk(WorkBudget work)
    {
        for (var next = new Stack<SievePart>([this]); next.TryPop(out var part);)
        {
            work.Spend(200 + (10L * part.Children.Count));
            yield return part;
            foreach (var child in part.Children.Reverse())
            {
                next.Push(child);
            }
        }
    }
}

/// <param name="SpecialUses">Attributes such as \Junk.</param>
internal sealed record SieveFolder(string Name, IReadOnlyList<string> SpecialUses);

/// <summary>
/// One message for one recipient. Data that costs I/O is left out at first. If a script needs it, the result says so,
/// and the caller adds it and runs the scripts again.
/// </summary>
/// <param name="From">The envelope sender, which is empty for a bounce.</param>
/// <param name="To">The envelope recipient, with its subaddress.</param>
/// <param name="Now">Its offset is the local time zone of the date tests.</param>
internal sealed record SieveInput(SieveHeader Header, long Size, string From, string To, DateTimeOffset Now)
{
    /// <summary>The address user+tag to which an alias has led. It is a second value of the envelope's "to".</summary>
    public string? AliasTarget { get; init; }

    /// <summary>The characters that separate a user from a subaddress (RFC 5233).</summary>
    public string Separators { get; init; } = "+";

    /// <summary>0 for certainly not spam, 100 for certainly spam, and null if nothing checked (RFC 5235).</summary>
    public int? SpamPercent { get; init; }

    /// <summary>Returns an item of RFC 5183 §4.1, such as "host", or null if it is unknown.</summary>
    public Func<string, string?>? Environment { get; init; }

    public SieveBody? Body { get; set; }

    public IReadOnlyList<SieveFolder>? Folders { get; set; }

    /// <summary>Whether each key has an entry that has not expired.</summary>
    public Dictionary<string, bool> Duplicates => field ??= [];

    /// <summary>The value is null for a script that does not exist.</summary>
    public Dictionary<SieveNeed.Script, SieveScript?> Scripts => field ??= [];

    /// <summary>The scripts that had finished when a later one needed data. The next run skips them.</summary>
    public SieveProgress? Progress { get; set; }

    /// <summary>Repeated runs share one budget.</summary>
    public WorkBudget Work { get; init; } = new(SieveLimits.Work);
}
