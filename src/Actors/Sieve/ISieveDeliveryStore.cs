using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>The reads of a filtered delivery. They throw <see cref="Storage.StoreUnavailableException"/>.</summary>
internal interface ISieveDeliveryStore
{
    /// <param name="name">Null for the active script.</param>
    ValueTask<StoredScript?> FindAsync(SieveOwner owner, string? name);

    /// <summary>Returns whether the mailbox has a mark with this key that has not expired.</summary>
    ValueTask<bool> HasMarkAsync(MailboxId mailbox, string key, DateTimeOffset now);
}

/// <summary>Decodes the parts of a message that scripts test.</summary>
internal interface ISieveContent
{
    /// <summary>Returns the decoder for <see cref="SieveHeader.Parse"/>.</summary>
    Func<string, string> DecoderFor(ReadOnlyMemory<byte> header);

    /// <exception cref="Storage.StoreUnavailableException">The body cannot be read.</exception>
    ValueTask<SieveBody> ReadBodyAsync(FilteredMessage message);
}
