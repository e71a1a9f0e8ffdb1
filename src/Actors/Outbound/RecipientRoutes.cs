using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Outbound;

/// <summary>The sending client, as far as it decides about recipients at other hosts.</summary>
/// <param name="User">Logged in on a binding for users; null: nobody.</param>
/// <param name="IsTrusted">A host of ours that may send to anybody, in anybody's name.</param>
public readonly record struct SendingParty(SaslIdentity? User, bool IsTrusted);

/// <summary>
/// Where a recipient leads: to mailboxes of ours, to addresses at other hosts that an alias names, and for those who
/// may send there to any other host. A gateway relays for nobody (RFC 5321 §7.1), in whatever spelling.
/// </summary>
public sealed class RecipientRoutes(AccountDirectory directory, ForwardedSenders senders, TimeProvider time)
{
    private static readonly RecipientVerdict ForeignSender = new RecipientVerdict.ForeignSender();
    private static readonly RecipientVerdict Unknown = new RecipientVerdict.Unknown();

    public async ValueTask<RecipientVerdict> ResolveAsync(
        SmtpPath path, SmtpPath from, SendingParty party, CancellationToken cancellationToken)
    {
        var verdict = await directory.ResolveAsync(path.LocalPart, path.Domain, cancellationToken);
        if (verdict is RecipientVerdict.Unknown && SenderRewriting.IsRewritten(path.LocalPart))
        {
            return AsForwarded(await FirstSenderAsync(path, cancellationToken), TraceHeaders.AddressOf(path));
        }

        if (verdict is not RecipientVerdict.NotLocal || (party.User is null && !party.IsTrusted))
        {
            return verdict;
        }

        return party.User is { } user && !party.IsTrusted && !await IsOwnAsync(from, user, cancellationToken)
            ? ForeignSender
            : Elsewhere(TraceHeaders.AddressOf(path), path.Domain!, party.User?.Tenant ?? default);
    }

    /// <summary>Resolves a recipient of our own mail, such as a report, here or at another host.</summary>
    /// <param name="address">The address as written in SMTP.</param>
    public async ValueTask<RecipientVerdict> AnywhereAsync(
        string address, TenantId tenant, CancellationToken cancellationToken)
    {
        if (PathOf(address) is not { } path)
        {
            return Unknown;
        }

        return await directory.ResolveAsync(path.LocalPart, path.Domain, cancellationToken) switch
        {
            RecipientVerdict.NotLocal => Elsewhere(address, path.Domain!, tenant),
            RecipientVerdict.Unknown when SenderRewriting.IsRewritten(path.LocalPart) =>
                await FirstSenderAsync(path, cancellationToken),
            var verdict => verdict,
        };
    }

    /// <summary>The customer whose route and rate hold for mail in the name of an address; default: nobody's.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be asked.</exception>
    public async ValueTask<TenantId> TenantOfAsync(string address, CancellationToken cancellationToken) =>
        await directory.FindTenantAsync(address[(address.LastIndexOf('@') + 1)..], cancellationToken) ?? default;

    /// <summary>Whether the user may name this address in From:, by the rule for the envelope sender.</summary>
    public async ValueTask<bool> IsOwnAsync(string address, SaslIdentity user, CancellationToken cancellationToken) =>
        PathOf(address) is { IsNull: false } path && await IsOwnAsync(path, user, cancellationToken);

    /// <summary>Parses an address as it is written in SMTP; null if it lacks a local part or a domain.</summary>
    internal static SmtpPath? PathOf(string address) => address.LastIndexOf('@') is > 0 and var at
        ? new SmtpPath(Unquoted(address[..at]), address[(at + 1)..]) : null;

    /// <inheritdoc cref="AccountDirectory.IsSuspendedAsync(SmtpPath, CancellationToken)"/>
    internal async ValueTask<bool> IsSuspendedAsync(string address, CancellationToken cancellationToken) =>
        PathOf(address) is { } path && await directory.IsSuspendedAsync(path, cancellationToken);

    /// <summary>A user's own mailbox, suspended or not, without forwarding.</summary>
    internal async ValueTask<RecipientVerdict> MailboxOfAsync(string user, CancellationToken cancellationToken) =>
        await directory.FindLoginAsync(user, cancellationToken) is { } account
            ? new RecipientVerdict.Local([account.Id.Mailbox]) : Unknown;

    /// <summary>
    /// What comes back of mail that we have forwarded goes on to who sent it. Each step takes one host off the address,
    /// so it ends.
    /// </summary>
    private async ValueTask<RecipientVerdict> FirstSenderAsync(SmtpPath path, CancellationToken cancellationToken) =>
        senders.Restore(path, time.GetUtcNow()) is { } original
            ? await AnywhereAsync(original, default, cancellationToken) : Unknown;

    /// <summary>
    /// The null reverse-path, the user's address with or without a tag, and every alias that leads to his mailbox.
    /// </summary>
    private async ValueTask<bool> IsOwnAsync(
        SmtpPath from, SaslIdentity user, CancellationToken cancellationToken) =>
        from.IsNull
        || (from.Domain is not null
            && await directory.ResolveAsync(from.LocalPart, from.Domain, cancellationToken)
                is RecipientVerdict.Local { Mailboxes: var mailboxes }
            && mailboxes.Contains(user.Account.Mailbox));

    /// <summary>
    /// Anybody can write to an SRS address. Marking the copy as forwarded keeps it from being signed as our own mail.
    /// </summary>
    private static RecipientVerdict AsForwarded(RecipientVerdict verdict, string address) =>
        verdict is RecipientVerdict.Local local
            ? local with
            {
                Elsewhere = [.. local.Elsewhere.Select(to => to with { ForwardedBy = to.ForwardedBy ?? address })],
            }
            : verdict;

    private static RecipientVerdict.Local Elsewhere(string address, string domain, TenantId tenant) => new([])
    {
        Elsewhere = [new RemoteTarget(address, new QueueKey(DomainName.ToAscii(domain), tenant))],
    };

    /// <summary>
    /// Quoted-string (RFC 5321 §4.1.2): a backslash stands before a character that is meant as it is.
    /// </summary>
    private static string Unquoted(string local)
    {
        if (local is not ['"', .. var quoted, '"'])
        {
            return local;
        }

        var text = new StringBuilder(quoted.Length);
        for (var index = 0; index < quoted.Length; index++)
        {
            index += quoted[index] == '\\' && index + 1 < quoted.Length ? 1 : 0;
            text.Append(quoted[index]);
        }

        return text.ToString();
    }
}
