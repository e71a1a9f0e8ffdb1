using MailCluster.Actors.Delivery;
using MailCluster.Shared.Sending;

namespace MailCluster.Actors.Diagnosis;

/// <summary>
/// Notes the domains that have received mail from outside, which ends the setup of a new one. The names of a minute are
/// stored together, so a message costs no round trip. After a crash, a domain may need another message.
/// </summary>
internal sealed class ArrivalRecorder : IAsyncDisposable
{
    /// <summary>Further domains are not noted until the next write has succeeded.</summary>
    private const int WaitingMax = 100_000;
    private const int NamesPerWrite = 500;

    private readonly Lock _gate = new();
    private readonly HashSet<string> _waiting = new(StringComparer.OrdinalIgnoreCase);
    private readonly Func<string[], Task> _store;
    private readonly DelayedWrite _write;

    public ArrivalRecorder(Func<string[], Task> store, TimeProvider time)
    {
        _store = store;
        _write = new DelayedWrite(WriteAsync, time);
    }

    /// <summary>Ignores the mail of users and of the host's own servers, which says nothing about the MX.</summary>
    public void Note(AcceptedMessage message)
    {
        if (message.Origin.Kind != OriginKind.Outsider)
        {
            return;
        }

        foreach (var recipient in message.Envelope.Recipients)
        {
            Add(recipient.Path.Domain);
        }

        // The recipients for whom the message is junk have left the envelope.
        foreach (var row in message.ExtraRows)
        {
            var address = row.Remote?.ForwardedBy ?? row.Envelope.Recipient;
            Add(address[(address.LastIndexOf('@') + 1)..]);
        }

        _write.Changed();
    }

    public Task FlushAsync() => _write.FlushAsync();

    public ValueTask DisposeAsync() => _write.DisposeAsync();

    private void Add(string? domain)
    {
        lock (_gate)
        {
            if (domain is not null && _waiting.Count < WaitingMax)
            {
                _ = _waiting.Add(domain);
            }
        }
    }

    private async Task WriteAsync()
    {
        string[] names;
        lock (_gate)
        {
            names = [.. _waiting];
        }

        foreach (var some in names.Chunk(NamesPerWrite))
        {
            await _store(some);
            lock (_gate)
            {
                _waiting.ExceptWith(some);
            }
        }
    }
}
