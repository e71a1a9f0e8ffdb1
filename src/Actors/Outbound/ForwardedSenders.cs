using MailCluster.Actors.Accounts;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound;

/// <summary>Gives forwarded mail a reverse-path of ours, and finds out whose it was when a report comes back.</summary>
public sealed class ForwardedSenders(SenderRewriting rewriting, AccountDirectory directory)
{
    /// <param name="sender">The reverse-path as written in SMTP.</param>
    /// <param name="forwardedBy">The domain of ours whose alias leads elsewhere.</param>
    /// <exception cref="Storage.StoreUnavailableException">The store cannot be asked.</exception>
    public async ValueTask<string> RewriteAsync(
        string sender, string forwardedBy, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var domain = sender[(sender.LastIndexOf('@') + 1)..];
        var isOurs = domain.Length > 0 && await directory.IsOursAsync(domain, cancellationToken);
        return rewriting.Rewrite(sender, isOurs, forwardedBy, now);
    }

    /// <summary>The original sender; null: it is not one of our addresses, or too old.</summary>
    public string? Restore(SmtpPath path, DateTimeOffset now) =>
        rewriting.Restore(TraceHeaders.AddressOf(path), now, out var sender) == SenderRewritingFault.None
            ? sender : null;
}
