using System.Collections.Immutable;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake.Inspection;

/// <summary>A header field that an inspector adds.</summary>
/// <param name="Name">Printable US-ASCII without a colon (RFC 5322 §2.2).</param>
/// <param name="Value">
/// The value without its final CRLF. Folded lines begin with whitespace. A space is inserted after the colon unless the
/// value begins with one.
/// </param>
internal sealed record HeaderField(string Name, string Value);

/// <summary>A change or removal of a header field.</summary>
/// <param name="Name">The field's name. Case is ignored.</param>
/// <param name="Occurrence">
/// Which field of this name to change, counting from 1 at the top. It refers to the message before any of the changes.
/// </param>
/// <param name="Value">The new value, as in <see cref="HeaderField"/>; null removes the field.</param>
internal sealed record HeaderChange(string Name, int Occurrence, string? Value);

/// <summary>An inspector's decision about a message.</summary>
internal abstract record InspectionVerdict
{
    private InspectionVerdict()
    {
    }

    /// <summary>The message goes to the next inspector, and is committed after the last one.</summary>
    public sealed record Pass : InspectionVerdict
    {
        public static readonly Pass Unchanged = new();

        /// <summary>The fields to prepend to the header, in order, below our Received header.</summary>
        public ImmutableArray<HeaderField> Fields { get; init; } = [];

        public ImmutableArray<HeaderChange> Changes { get; init; } = [];

        /// <summary>
        /// The envelope indexes of recipients to remove silently. If none remain, the message is discarded.
        /// </summary>
        public ImmutableArray<int> WithoutRecipients { get; init; } = [];

        /// <summary>
        /// The envelope indexes of recipients to reject, each with a 5xx reply. The sender gets a bounce for them. If
        /// no recipients remain, the client gets the reply instead.
        /// </summary>
        public ImmutableArray<(int Place, SmtpReply Reply)> RefusedRecipients { get; init; } = [];

        /// <summary>The recipients to add. They are already validated and resolved.</summary>
        public ImmutableArray<SmtpRecipient> AddedRecipients { get; init; } = [];

        /// <summary>The new envelope sender, or null to keep the current one.</summary>
        public SmtpPath? Sender { get; init; }

        /// <summary>True to deliver the message as junk.</summary>
        public bool IsJunk { get; init; }
    }

    /// <summary>The client gets this reply instead of 250, and the remaining inspectors are skipped.</summary>
    /// <param name="Reply">A 4xx reply lets the client retry, and a 5xx reply makes it bounce the message.</param>
    public sealed record Refuse(SmtpReply Reply) : InspectionVerdict;

    /// <summary>The client gets 250, but the message is dropped and the remaining inspectors are skipped.</summary>
    public sealed record Discard : InspectionVerdict
    {
        public static readonly Discard Instance = new();
    }
}
