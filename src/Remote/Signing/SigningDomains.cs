using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using Microsoft.Extensions.Logging;
using MimeKit;

namespace MailCluster.Remote.Signing;

/// <summary>Finds the domain whose keys sign a message.</summary>
/// <remarks>
/// Receivers compare that domain with the one of From:. So From: decides when the domain is the sender's tenant's, else
/// the reverse-path. Mail that is forwarded may claim to be from one of the tenant's users: it is signed as from
/// the domain that it claims only when one of them has submitted it.
/// </remarks>
internal sealed class SigningDomains(
    ISigningKeyStore keys, IDirectoryStore directory, TimeProvider time, ILogger log)
{
    private const int DomainsMax = 10_000;

    /// <summary>How long a key signs on after it was switched off, and a new one waits.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    private readonly BriefCache<string, SigningDomain?> _domains = new(DomainsMax, Lifetime, time);

    /// <summary>Null: it is not signed.</summary>
    /// <exception cref="StoreUnavailableException">Nobody can tell now.</exception>
    public async ValueTask<SigningDomain?> FindAsync(
        MessageHeader header, MessageSource source, CancellationToken cancellationToken)
    {
        var (tenant, sender, isForwarded, submittedBy) = source;
        if (isForwarded && tenant.Value == 0)
        {
            // Mail to an SRS address: no tenant has asked for it to be forwarded, so none signs it.
            return null;
        }

        if (!isForwarded && submittedBy is null && WroteItself(header))
        {
            // A report leaves as a customer's mail, but is from our postmaster.
            tenant = default;
        }

        // The login counts, not the reverse-path: any user may write to an alias under any.
        var userDomain = DomainOf(submittedBy ?? "");
        var from = DomainOfFrom(header);
        var isOwn = (!isForwarded && tenant.Value == 0)
            || await LookUpAsync(userDomain, tenant, cancellationToken).ConfigureAwait(false) is not null;
        if (isOwn && await LookUpAsync(from, tenant, cancellationToken).ConfigureAwait(false)
            is { Keys.IsEmpty: false } author)
        {
            return author;
        }

        var returns = DomainOf(sender);
        return (isOwn || !MayClaim(header, returns))
            && await LookUpAsync(returns, tenant, cancellationToken).ConfigureAwait(false)
                is { Keys.IsEmpty: false } envelope ? envelope : null;
    }

    /// <summary>Null: it is not the tenant's.</summary>
    private async ValueTask<SigningDomain?> LookUpAsync(
        string name, TenantId tenant, CancellationToken cancellationToken)
    {
        var domain = name.Length == 0 ? null
            : await _domains.GetAsync(name, ReadAsync, cancellationToken).ConfigureAwait(false);
        return tenant.Value == 0 || domain?.Tenant == tenant ? domain : null;
    }

    private async Task<SigningDomain?> ReadAsync(string name)
    {
        if (await directory.FindDomainAsync(name, CancellationToken.None).ConfigureAwait(false) is not { } domain)
        {
            return null;
        }

        var active = ImmutableArray.CreateBuilder<SigningDomain.Key>();
        foreach (var key in await keys.ListAsync(name, CancellationToken.None).ConfigureAwait(false))
        {
            // One of each kind: while one takes over from another, both may be active.
            if (key.IsActive && active.All(other => other.Algorithm != key.Algorithm))
            {
                try
                {
                    active.Add(SigningDomain.Key.Of(key));
                }
                catch (CryptographicException fault)
                {
                    SigningLog.UnreadableKey(log, name, key.Selector, fault);
                }
            }
        }

        return new SigningDomain(name, domain.Tenant, active.ToImmutable());
    }

    /// <summary>Whatever comes from a client has our Received: at its top.</summary>
    private static bool WroteItself(MessageHeader header) => header.Count == 0 || !header.Is(0, "Received"u8);

    /// <summary>Domain of the first address in From:; empty: there is none.</summary>
    private static string DomainOfFrom(MessageHeader header)
    {
        var at = header.LastIndexOf("From"u8, header.Count);
        return at >= 0 && InternetAddressList.TryParse(header.ValueOf(at).ToArray(), out var addresses)
            && addresses.Mailboxes.FirstOrDefault() is { } author ? DomainOf(author.Address) : "";
    }

    private static string DomainOf(string address) =>
        address.LastIndexOf('@') is >= 0 and var at ? DomainName.ToAscii(address[(at + 1)..]) : "";

    /// <summary>
    /// Whether a receiver might read any From: field as naming the organisation of this domain. Parsers disagree about
    /// malformed fields, so a field that cannot be parsed counts, and so does any mention of the name.
    /// </summary>
    private static bool MayClaim(MessageHeader header, string domain)
    {
        var organisation = OrganisationOf(domain);
        for (var at = header.LastIndexOf("From"u8, header.Count); at >= 0; at = header.LastIndexOf("From"u8, at))
        {
            var text = Encoding.UTF8.GetString(header.ValueOf(at));
            if (!string.IsNullOrWhiteSpace(text)
                && (text.Contains(organisation, StringComparison.OrdinalIgnoreCase)
                    || !InternetAddressList.TryParse(text, out var authors)
                    || authors.Mailboxes.Any(author => OrganisationOf(DomainOf(author.Address)) == organisation)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// DMARC accepts a signature of any domain of the same organisation (RFC 9989). Without a list of public suffixes
    /// the last two labels stand for it: at worst a forwarded message lacks a signature.
    /// </summary>
    private static string OrganisationOf(string domain) => string.Join('.', domain.Split('.').TakeLast(2));
}
