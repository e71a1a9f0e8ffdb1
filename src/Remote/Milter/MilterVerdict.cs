using System.Collections.Immutable;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote.Milter;

/// <summary>Why a milter failed to return a verdict.</summary>
public enum MilterFault
{
    /// <summary>The milter refused or closed the connection.</summary>
    Away,

    /// <summary>The milter timed out.</summary>
    Slow,

    /// <summary>The milter sent an invalid reply, or one that was not negotiated.</summary>
    Protocol,
}

/// <summary>A field that a filter adds to the header.</summary>
/// <param name="Value">Folded lines are separated by LF or CRLF.</param>
public sealed record MilterField(string Name, string Value);

/// <summary>A field that a filter changes.</summary>
/// <param name="Occurrence">The 1-based index among the fields of this name that the milter received.</param>
/// <param name="Value">The new value, or null to remove the field.</param>
public sealed record MilterChange(string Name, int Occurrence, string? Value);

/// <summary>A recipient that a filter adds.</summary>
/// <param name="Address">As the filter wrote it, without angle brackets.</param>
/// <param name="Parameters">The ESMTP parameters, such as NOTIFY=NEVER. Usually empty.</param>
public sealed record MilterRecipient(string Address, string Parameters);

/// <summary>A recipient that a milter rejects. The other recipients still get the message.</summary>
/// <param name="Place">The index in <see cref="MilterMessage.Recipients"/>.</param>
/// <param name="Reply">A 5xx reply.</param>
public sealed record MilterRefusal(int Place, SmtpReply Reply);

/// <summary>A milter's decision about a message.</summary>
public abstract record MilterVerdict
{
    private MilterVerdict()
    {
    }

    public sealed record Pass : MilterVerdict
    {
        public static readonly Pass Unchanged = new();

        /// <summary>The fields to add, in order from the top of the header.</summary>
        public ImmutableArray<MilterField> Fields { get; init; } = [];

        public ImmutableArray<MilterChange> Changes { get; init; } = [];

        /// <summary>The recipients to add. They are added after the removals are applied.</summary>
        public ImmutableArray<MilterRecipient> AddedRecipients { get; init; } = [];

        /// <summary>The recipients to remove, as the milter wrote them but without angle brackets.</summary>
        public ImmutableArray<string> RemovedRecipients { get; init; } = [];

        public ImmutableArray<MilterRefusal> RefusedRecipients { get; init; } = [];

        /// <summary>
        /// The new sender without angle brackets. It is empty for the null sender, and null if the sender is unchanged.
        /// </summary>
        public string? Sender { get; init; }

        /// <summary>The milter requested quarantine, for which Sendmail would hold the message.</summary>
        public bool IsQuarantined { get; init; }
    }

    /// <param name="Reply">A 4xx or 5xx reply.</param>
    public sealed record Refuse(SmtpReply Reply) : MilterVerdict;

    public sealed record Discard : MilterVerdict
    {
        public static readonly Discard Instance = new();
    }

    /// <param name="Problem">A description for the log.</param>
    public sealed record Failed(MilterFault Fault, string Problem) : MilterVerdict;
}
