using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>An in-memory message cache.</summary>
internal sealed class KeptTexts : IMessageCache
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(BodyId Body, CachedText Kind), byte[]> _texts = [];

    public ValueTask<ImmutableArray<CachedOctets>> ReadAsync(
        CachedText kind, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            return new([.. bodies.Where(body => _texts.ContainsKey((body, kind)))
                .Select(body => new CachedOctets(body, kind, _texts[(body, kind)]))]);
        }
    }

    public Task WriteAsync(IReadOnlyList<CachedOctets> texts, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            foreach (var text in texts)
            {
                _texts.TryAdd((text.Body, text.Kind), text.Octets);
            }
        }

        return Task.CompletedTask;
    }
}
