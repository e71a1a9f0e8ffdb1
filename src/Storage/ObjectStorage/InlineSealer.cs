using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>Seals the bodies without chunks for the store writer, if Store.SealBodies is on.</summary>
internal sealed class InlineSealer
{
    private volatile BodyKeys? _keys;

    public void Start(BodyKeys keys) => _keys = keys;

    /// <summary>Returns the descriptor to store as the head, or null if the body is stored as it is.</summary>
    public byte[]? Seal(StoreOperation.InsertBody body) => _keys is null ? null : Seal(body, _keys);

    private static byte[]? Seal(StoreOperation.InsertBody body, BodyKeys keys) =>
        keys.CanSeal ? SealedBody.SealWhole(body.Body.Value, body.Head.Span, keys) : null;
}
