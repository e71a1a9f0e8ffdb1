using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>
/// The kinds of parsed message data that are cached. The numbers are stored. When the way of computing a kind changes,
/// it gets an unused number (1 to 12 have been used), and a migration removes the old rows.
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

    /// <summary>The parts as JMAP describes them, the preview, and whether there is an attachment.</summary>
    Outline = 15,
}

public readonly record struct CachedOctets(BodyId Body, CachedText Kind, byte[] Octets);

/// <summary>
/// A cache of parsed message data that all nodes share. An entry may be lost at any time, and is deleted with its body.
/// </summary>
public interface IMessageCache
{
    /// <summary>Returns the cached entries for up to <see cref="ReadMost"/> bodies, in any order.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    ValueTask<ImmutableArray<CachedOctets>> ReadAsync(
        CachedText kind, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken);

    /// <summary>Adds entries. Existing entries are kept, and entries for deleted bodies are ignored.</summary>
    /// <exception cref="StoreUnavailableException">Some entries were not written, or the result is unknown.</exception>
    Task WriteAsync(IReadOnlyList<CachedOctets> texts, CancellationToken cancellationToken);

    /// <summary>The maximum number of bodies in one lookup.</summary>
    const int ReadMost = 64;
}
