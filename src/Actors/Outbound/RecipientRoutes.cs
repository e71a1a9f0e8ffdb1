using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Policy;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Outbound;

/// <summary>The properties of the sending client that decide whether it may relay.</summary>
/// <param name="User">The user authenticated on a submission listener, or null.</param>
/// <param name="IsTrusted">True for a trusted host, which may relay to any recipient with any sender address.</param>
public readonly record struct SendingParty(SaslIdentity? User, bool IsTrusted);

/// <summary>
/// Resolves a recipient to local mailboxes, to the remote targets of an alias or, for clients that may relay, to any
/// remote address. A gateway listener never relays (RFC 5321 §7.1), however the address is written.
/// </summary>
public sealed class RecipientRoutes(AccountDirectory directory, ForwardedSenders senders, TimeProvider time)
{
    private static readonly RecipientVerdict ForeignSender = new RecipientVerdict.ForeignSender();
    private static readonly RecipientVerdict Unknown = new RecipientVerdict.Unknown();

    /// <summary>The source of send-as grants. If null, there are none.</summary>
    internal SendingPolicy? Policy { get; init; }

    public async ValueTask<RecipientVerdict> ResolveAsync(
        SmtpPath path, SmtpPath from, SendingParty party, CancellationToken cancellationToken)
    {
        var verdict = await directory.ResolveAsync(path.LocalPart, path.Domain, cancellationToken);
        if (verdict is RecipientVerdict.Unknown && SenderRewriting.IsRewritten(path.LocalPart))
        {
            verdict = AsForwarded(await FirstSenderAsync(path, cancellationToken), TraceHeaders.AddressOf(path));
        }

        var relay = verdict is RecipientVerdict.Unknown ? await FindRelayDomainAsync(path, cancellationToken) : null;
        var mayRelay = party.User is not null || party.IsTrusted;
        if (relay is not null && !mayRelay)
        {
            return ToRelayHost(path, relay.Tenant, isRelayed: true);
        }

        if (relay is null && (verdict is not RecipientVerdict.NotLocal || !mayRelay))
        {
            return verdict;
        }

        return party.User is { } user && !party.IsTrusted && !await IsOwnAsync(from, user, cancellationToken)
            ? ForeignSender
            : relay is not null ? ToRelayHost(path, party.User?.Tenant ?? default, isRelayed: false)
            : Elsewhere(TraceHeaders.AddressOf(path), path.Domain!, party.User?.Tenant ?? default);
    }

    /// <summary>Resolves a local or remote recipient of mail that the server generates, such as a bounce.</summary>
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
            RecipientVerdict.Unknown when await FindRelayDomainAsync(path, cancellationToken) is not null =>
                ToRelayHost(path, tenant, isRelayed: false),
            var verdict => verdict,
        };
    }

    /// <summary>
    /// Returns the tenant whose route and rate limit apply to mail from this address, or default if there is none.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<TenantId> TenantOfAsync(string address, CancellationToken cancellationToken) =>
        await directory.FindTenantAsync(address[(address.LastIndexOf('@') + 1)..], cancellationToken) ?? default;

    /// <summary>
    /// Returns whether the user may use this address in From:, by the same rule as for the envelope sender.
    /// </summary>
    public async ValueTask<bool> IsOwnAsync(string address, SaslIdentity user, CancellationToken cancellationToken) =>
        PathOf(address) is { IsNull: false } path && await IsOwnAsync(path, user, cancellationToken);

    /// <summary>Returns whether an address that the user may use is allowed only by a send-as grant.</summary>
    internal async ValueTask<bool> NeedsGrantAsync(string address, SaslIdentity user, CancellationToken cancel) =>
        PathOf(address) is { } path && !await LeadsToAsync(path, user, cancel);

    /// <summary>Parses an address as it is written in SMTP; null if it lacks a local part or a domain.</summary>
    internal static SmtpPath? PathOf(string address) => address.LastIndexOf('@') is > 0 and var at
        ? new SmtpPath(Unquoted(address[..at]), address[(at + 1)..]) : null;

    /// <inheritdoc cref="AccountDirectory.IsSuspendedAsync(SmtpPath, CancellationToken)"/>
    internal async ValueTask<bool> IsSuspendedAsync(string address, CancellationToken cancellationToken) =>
        PathOf(address) is { } path && await directory.IsSuspendedAsync(path, cancellationToken);

    /// <summary>Resolves to the user's own mailbox, ignoring suspension and forwarding.</summary>
    internal async ValueTask<RecipientVerdict> MailboxOfAsync(string user, CancellationToken cancellationToken) =>
        await directory.FindLoginAsync(user, cancellationToken) is { } account
            ? new RecipientVerdict.Local([account.Id.Mailbox]) : Unknown;

    /// <summary>
    /// Routes a bounce for forwarded mail to the original sender. Each step removes one SRS layer from the address, so
    /// the recursion ends.
    /// </summary>
    private async ValueTask<RecipientVerdict> FirstSenderAsync(SmtpPath path, CancellationToken cancellationToken) =>
        senders.Restore(path, time.GetUtcNow()) is { } original
            ? await AnywhereAsync(original, default, cancellationToken) : Unknown;

    /// <summary>
    /// Returns whether the user may use this envelope sender. The null sender, the user's own address with or without a
    /// tag, any alias that delivers to the user's mailbox, and the addresses of the user's grants are allowed.
    /// </summary>
    private async ValueTask<bool> IsOwnAsync(
        SmtpPath from, SaslIdentity user, CancellationToken cancellationToken) =>
        from.IsNull || await LeadsToAsync(from, user, cancellationToken)
        || (Policy is not null && await Policy.IsGrantedAsync(from, user, cancellationToken));

    private async ValueTask<bool> LeadsToAsync(SmtpPath from, SaslIdentity user, CancellationToken cancellationToken) =>
        from.Domain is not null
        && await directory.ResolveAsync(from.LocalPart, from.Domain, cancellationToken)
            is RecipientVerdict.Local { Mailboxes: var mailboxes }
        && mailboxes.Contains(user.Account.Mailbox);

    /// <summary>
    /// Marks the remote copies as forwarded, so that they are not signed as our own mail. Anyone can send to an SRS
    /// address.
    /// </summary>
    private static RecipientVerdict AsForwarded(RecipientVerdict verdict, string address) =>
        verdict is RecipientVerdict.Local local
            ? local with
            {
                Elsewhere = [.. local.Elsewhere.Select(to => to with { ForwardedBy = to.ForwardedBy ?? address })],
            }
            : verdict;

    /// <summary>Returns the address's domain if its unknown recipients go on to a relay host.</summary>
    private async ValueTask<DomainRecord?> FindRelayDomainAsync(SmtpPath path, CancellationToken cancellationToken) =>
        path is { LocalPart.Length: > 0, Domain: { } name } && RelayTarget.Accepts(path.LocalPart)
        && await directory.FindHostedAsync(name, cancellationToken) is { Relay: not null } domain ? domain : null;

    private static RecipientVerdict.Local ToRelayHost(SmtpPath path, TenantId tenant, bool isRelayed) => new([])
    {
        Elsewhere =
        [
            new RemoteTarget(TraceHeaders.AddressOf(path), new QueueKey(DomainName.ToAscii(path.Domain!), tenant))
            {
                IsForRelayDomain = true, IsRelayed = isRelayed,
            },
        ],
    };

    private static RecipientVerdict.Local Elsewhere(string address, string domain, TenantId tenant) => new([])
    {
        Elsewhere = [new RemoteTarget(address, new QueueKey(DomainName.ToAscii(domain), tenant))],
    };

    /// <summary>Removes the quotes and backslash escapes from a quoted local part (RFC 5321 §4.1.2).</summary>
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
