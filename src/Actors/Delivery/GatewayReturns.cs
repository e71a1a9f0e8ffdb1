using System.Globalization;
using System.Text;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Recognizes a message that was sent to the MX of a hosted domain and has come back, from a gateway that logs in or
/// is in RelayFrom. It would otherwise be sent there again. Both passes use the node that owns the domain's queue.
/// </summary>
internal sealed class GatewayReturns(IBodyStore bodies, TimeProvider time)
{
    /// <summary>A message that has been forgotten passes the gateway once more.</summary>
    private const int CopiesMax = 100_000;

    private const int HeaderOctetsMax = 32 * 1024;

    private readonly BoundedCache<(long Body, string Recipient), bool> _sent =
        new(CopiesMax, TimeSpan.FromDays(1), time);

    /// <summary>Remembers the copy, and looks for the queue id of an earlier one in its Received fields.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> HasReturnedAsync(SpoolRow row)
    {
        var recipient = DomainName.FoldAddress(row.Envelope.Recipient);
        _sent.Set((row.Body.Value, recipient), true);
        if (row.Envelope.Origin?.Kind is not (OriginKind.Host or OriginKind.User)
            || row.Remote!.ForwardedBy is not null)
        {
            return false;
        }

        var octets = new byte[Math.Min(row.Octets, HeaderOctetsMax)];
        var length = await bodies.ReadAsync(row.Body, 0, octets, CancellationToken.None);
        var header = Encoding.Latin1.GetString(octets, 0, length).Split("\r\n\r\n", 2)[0];
        return QueueIdsIn(header).Any(id => id != row.Body.Value && _sent.TryGet((id, recipient), out _));
    }

    /// <summary>Reads the "id" clauses (RFC 5321 §4.4).</summary>
    private static IEnumerable<long> QueueIdsIn(string header)
    {
        var words = header.Split([' ', '\t', '\r', '\n', ';'], StringSplitOptions.RemoveEmptyEntries);
        foreach (var (word, next) in words.Zip(words.Skip(1)))
        {
            if (word == "id"
                && long.TryParse(next, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id))
            {
                yield return id;
            }
        }
    }
}
