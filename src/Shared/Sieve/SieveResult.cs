using System.Collections.Immutable;

namespace MailCluster.Shared.Sieve;

/// <summary>Something to do with the message. The interpreter only decides, and the delivery carries it out.</summary>
internal abstract record SieveAction
{
    /// <summary>The owner of the active script that took the action, directly or through an included script.</summary>
    public SieveLevel Level { get; init; } = SieveLevel.User;

    /// <summary>The persons of the script that took the action, and of the scripts that included it.</summary>
    public ImmutableArray<AccountId> Persons { get; init; } = [];

    /// <summary>The edited header that the action's copy has, or null.</summary>
    public SieveHeader? EditedHeader => (this as Store)?.Header ?? (this as Redirect)?.Header;

    /// <summary>"keep" or "fileinto". A result has at most one for each folder.</summary>
    /// <param name="Flags">System flags in their usual spelling, and keywords.</param>
    /// <param name="Header">The edited header, or null if it is unchanged.</param>
    public sealed record Store(string Folder, ImmutableArray<string> Flags, SieveHeader? Header) : SieveAction
    {
        public bool IsKeep { get; init; }

        /// <summary>":create" (RFC 5490 §3.2).</summary>
        public bool Creates { get; init; }

        /// <summary>A folder with this attribute takes the place of the named one (RFC 8579 §4).</summary>
        public string? SpecialUse { get; init; }
    }

    /// <param name="Header">The edited header, or null if it is unchanged.</param>
    public sealed record Redirect(string Address, SieveHeader? Header) : SieveAction;

    /// <summary>Only cancels the implicit keep. It is listed so that the trace can name it.</summary>
    public sealed record Discard(string Script, int Line) : SieveAction;

    /// <param name="Reason">May have several lines and any characters.</param>
    /// <param name="IsExtended">"ereject", whose reason may be altered to fit an SMTP reply (RFC 5429 §2.1).</param>
    public sealed record Reject(string Reason, bool IsExtended) : SieveAction;

    /// <summary>The caller still has to check whether the message may be answered (RFC 5230 §4.5, §4.6).</summary>
    /// <param name="Handle">A hash that identifies the response (RFC 5230 §4.2).</param>
    public sealed record Vacation(string Reason, TimeSpan Interval, string Handle) : SieveAction
    {
        /// <summary>One line.</summary>
        public string? Subject { get; init; }

        /// <summary>One line with a valid address, and perhaps a name. The user may not own this address.</summary>
        public string? From { get; init; }

        public ImmutableArray<string> Addresses { get; init; } = [];

        /// <summary>Whether the reason is a MIME entity with its own header.</summary>
        public bool IsMime { get; init; }
    }

    /// <summary>The caller still has to check that the message is not automatic (RFC 5436 §2.7).</summary>
    /// <param name="Importance">1 is high, 2 normal and 3 low.</param>
    /// <param name="Message">One line for the subject, which takes precedence over that of the URI.</param>
    /// <param name="From">One line with a valid address. The user may not own this address.</param>
    public sealed record Notify(MailtoUri Target, int Importance, string? Message, string? From) : SieveAction
    {
        /// <summary>The name by which "denotify" can cancel it, in raw text.</summary>
        public string? Id { get; init; }
    }
}

/// <summary>An entry that the "duplicate" test adds to the user's list (RFC 7352 §3).</summary>
/// <param name="Key">A hash of the handle and the unique ID, in 32 hexadecimal digits.</param>
internal sealed record DuplicateMark(string Key, DateTimeOffset Expires);

/// <summary>The outcome of a run. The implicit keep appears as an ordinary action.</summary>
/// <param name="Marks">To be written in the commit that carries out the actions.</param>
/// <param name="Error">If set, the actions of the failed script were replaced by a keep (RFC 5228 §2.10.6).</param>
/// <param name="Need">If set, nothing has been decided. Add the data to the input and run the scripts again.</param>
internal sealed record SieveResult(
    ImmutableArray<SieveAction> Actions, ImmutableArray<DuplicateMark> Marks, SieveError? Error, SieveNeed? Need);
