using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>
/// What is kept of a message's text. The numbers are stored: what is worked out in another way gets a new one, which
/// none had before (1 to 12 were), and a migration removes the old rows.
/// </summary>
public enum CachedText
{
    /// <summary>Written only by nodes that are not upgraded yet.</summary>
    [Obsolete("Use Envelope.")]
    Head = 10,

    /// <summary>Written only by nodes that are not upgraded yet.</summary>
    [Obsolete("Use BodyStructure.")]
    Structure = 11,

    /// <summary>ENVELOPE and the header fields that message lists show.</summary>
    Envelope = 13,

    /// <summary>BODYSTRUCTURE, the offsets of the parts, and the preview.</summary>
    BodyStructure = 14,
}

public readonly record struct CachedOctets(BodyId Body, CachedText Kind, byte[] Octets);

/// <summary>
/// What was worked out of the texts of messages, for all nodes. It may be lost, and goes with its body.
/// </summary>
public interface IMessageCache
{
    /// <summary>Those that are there, in any order; of at most <see cref="ReadMost"/> bodies.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    ValueTask<ImmutableArray<CachedOctets>> ReadAsync(
        CachedText kind, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken);

    /// <summary>What is there already stays; of bodies that are gone nothing is kept.</summary>
    /// <exception cref="StoreUnavailableException">Some was not written, or nobody knows.</exception>
    Task WriteAsync(IReadOnlyList<CachedOctets> texts, CancellationToken cancellationToken);

    /// <summary>Bodies that are looked up at once.</summary>
    const int ReadMost = 64;
}
