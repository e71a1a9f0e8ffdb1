using System.Buffers;
using MailCluster.Actors.Storage;
using MailCluster.Remote;
using MailCluster.Remote.Milter;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake.Inspection;

/// <summary>
/// Replaces a message's body with one from a milter. It is staged like an incoming body, so only the head and one chunk
/// are in memory.
/// </summary>
internal sealed class RewrittenBody(BodySpool spool, long octetsMax) : INewBody
{
    /// <summary>True while the old body is gone and the new one is incomplete.</summary>
    public bool IsBegun { get; private set; }

    /// <summary>
    /// The message as the current filter sees it, or null if that is the stored form. The new body must keep this
    /// version's header, which may declare a different transfer encoding.
    /// </summary>
    public IOctets? Shown { get; set; }

    /// <exception cref="StoreUnavailableException">The body cannot be stored.</exception>
    public async ValueTask<bool> AddAsync(
        long headerOctets, ReadOnlyMemory<byte> piece, CancellationToken cancellationToken)
    {
        if (!IsBegun && !await TryBeginAsync(headerOctets, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        IsBegun = true;
        for (var rest = new ReadOnlySequence<byte>(piece); !rest.IsEmpty;)
        {
            spool.Take(rest, out var taken);
            rest = rest.Slice(taken);
            await StoreAsync(isWhole: false).ConfigureAwait(false);
        }

        return spool.Summary.Octets <= octetsMax;
    }

    /// <summary>Completes the new body, if the filter wrote one.</summary>
    /// <exception cref="StoreUnavailableException">The body cannot be stored.</exception>
    public async ValueTask EndAsync()
    {
        if (IsBegun)
        {
            await StoreAsync(isWhole: true).ConfigureAwait(false);
            IsBegun = false;
        }
    }

    /// <returns>False if the header does not fit into the in-memory head. Nothing is changed then.</returns>
    private async ValueTask<bool> TryBeginAsync(long headerOctets, CancellationToken cancellationToken)
    {
        if (Shown is null)
        {
            return spool.BeginBody(headerOctets);
        }

        if (spool.TraceOctets + headerOctets > BodyLayout.HeadOctetsMax)
        {
            return false;
        }

        var header = new byte[headerOctets];
        await Shown.ReadAsync(0, header, cancellationToken).ConfigureAwait(false);
        return spool.BeginBody(headerOctets, header);
    }

    private async ValueTask StoreAsync(bool isWhole)
    {
        await spool.StoreAsync(isWhole).ConfigureAwait(false);
        if (spool.Summary.Fault != BodyFault.None)
        {
            throw new StoreUnavailableException("Could not store the body that a milter supplied.");
        }
    }
}
