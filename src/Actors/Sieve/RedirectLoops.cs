using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Sieve.Running;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Sieve;

/// <summary>What a redirect that is no loop adds to the plan.</summary>
/// <param name="Traits">The further traits of its copies for remote addresses.</param>
internal sealed record RedirectPass(List<DuplicateMark> Marks, MessageTraits Traits);

/// <summary>
/// Decides whether a redirect would be a loop (RFC 5228 §4.2). It reads the stored header, which lacks the fields of
/// this delivery.
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class RedirectLoops(ISieveDeliveryStore store, IBodyStore bodies)
{
    /// <summary>How long a redirect of a message is remembered. It exceeds the lifetime of the spool.</summary>
    private static readonly TimeSpan s_memory = TimeSpan.FromDays(7);

    private static readonly string[] s_contentFields =
        ["From", "To", "Cc", "Date", "Subject", "Message-ID", "Content-Type", "Content-Transfer-Encoding"];

    /// <summary>Returns null for a loop.</summary>
    /// <param name="remote">The remote addresses to which the target leads.</param>
    public async ValueTask<RedirectPass?> CheckAsync(
        FilterPlan plan, SieveAction.Redirect action, IEnumerable<RemoteTarget> remote)
    {
        var fields = plan.Message.Header.Fields;
        string[] ends = [DomainName.FoldAddress(plan.Mailbox.Address), DomainName.FoldAddress(action.Address)];

        // Only this server writes above its Received field. The sender may have made up the fields below it, and they
        // must not stop the redirect of a tenant or of the host (invariant I14).
        var isUsers = action.Level == SieveLevel.User;
        if (ends[0] == ends[1] || Names(fields.TakeWhile(field => isUsers || !field.Is("Received")), ends))
        {
            return null;
        }

        // Users who redirect to each other could multiply a message along every path between them. Each of them
        // therefore passes on only the first copy that another user has redirected.
        var pass = new RedirectPass([], MessageTraits.None);
        if (fields is [_, var second, ..] && second.Is("Delivered-To")
            && !await TryMarkAsync(
                SieveState.Hash("redirect", action.Address, ValueOf("Received") ?? ValueOf("Message-ID"))))
        {
            return null;
        }

        // A message that claims to have been here is redirected once more. It is a loop if it then comes back.
        var aliases = remote.Select(static far => far.ForwardedBy).OfType<string>().Select(DomainName.FoldAddress);
        return isUsers || !Names(fields, [.. ends, .. aliases]) ? pass
            : await TryMarkAsync(SieveState.Hash("returned", action.Address, await DigestAsync(plan.Message)))
                ? pass with { Traits = MessageTraits.LoopChecked } : null;

        string? ValueOf(string name) => fields.FirstOrDefault(field => field.Is(name))?.Written;

        async ValueTask<bool> TryMarkAsync(string key)
        {
            pass.Marks.Add(new(key, plan.Now + s_memory));
            return !await store.HasMarkAsync(plan.Mailbox.Id, key, plan.Now);
        }
    }

    private static bool Names(IEnumerable<SieveField> fields, string[] addresses) => fields.Any(field =>
        field.Is("Delivered-To")
        && addresses.Contains(DomainName.FoldAddress(RawText.ToText(field.Written).Trim('<', '>'))));

    /// <summary>Hashes what a reader sees, which relays do not change. A reused Message-ID is not enough.</summary>
    private async ValueTask<string> DigestAsync(FilteredMessage message)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var field in s_contentFields.SelectMany(name => message.Header.Fields.Where(one => one.Is(name))))
        {
            hash.AppendData(FieldText.Bytes(field.Lines));
        }

        var buffer = new byte[Math.Min(message.Stored.Octets, BodyLayout.HeadOctetsMax)];
        for (long offset = message.Header.Length; offset < message.Stored.Octets; offset += buffer.Length)
        {
            var piece = buffer.AsMemory(0, (int)Math.Min(buffer.Length, message.Stored.Octets - offset));
            await FilteredMessage.FillAsync(bodies, message.Stored.Body, offset, piece);
            hash.AppendData(piece.Span);
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }
}
