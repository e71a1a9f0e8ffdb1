using System.Collections.Immutable;
using MailCluster.Remote.Origin;

namespace MailCluster.Remote.SenderChecks;

/// <param name="Domain">The d= tag. Empty if there is no signature or it cannot be parsed.</param>
internal sealed record DkimVerdict(OriginResult Code, string Reason, string Domain, SignatureTags? Tags = null);

/// <summary>Verifies DKIM signatures (RFC 6376 §6) with the keys and algorithms of RFC 8301 and RFC 8463.</summary>
internal static class DkimCheck
{
    public const string FieldName = "dkim-signature";

    /// <param name="signaturesMax">
    /// The maximum number of signatures to verify; the rest are only counted. Those of the From domains have priority.
    /// </param>
    public static async ValueTask<ImmutableArray<DkimVerdict>> CheckAsync(
        MessageHead head, IOctets message, ImmutableArray<string> authorDomains, int signaturesMax, DkimKeys keys,
        DateTimeOffset now, CancellationToken cancellationToken)
    {
        (HeaderField Field, SignatureTags? Tags, string Problem)[] signatures =
        [
            .. head.Named(FieldName).Select(x => (x, SignatureTags.Parse(x, isArc: false, out var problem), problem))
                .OrderBy(x => x.Item2 is not { Domain: var domain } ? 2
                    : authorDomains.Any(y => QueryName.IsAtOrBelow(y, domain)) ? 0 : 1),
        ];
        if (signatures.Length == 0)
        {
            return [new(OriginResult.None, "no signature", "")];
        }

        var verdicts = ImmutableArray.CreateBuilder<DkimVerdict>();
        var ready = new List<(HeaderField Field, SignatureTags Tags, DkimKey Key)>();
        foreach (var (field, tags, problem) in signatures.Take(signaturesMax))
        {
            if (tags is null)
            {
                verdicts.Add(new(OriginResult.Neutral, problem, ""));
            }
            else if (Refuse(tags, now) is { } refusal)
            {
                verdicts.Add(refusal);
            }
            else
            {
                // Start all key lookups before awaiting the first one.
                _ = keys.FindAsync(tags.Domain, tags.Selector);
                ready.Add((field, tags, null!));
            }
        }

        for (var i = 0; i < ready.Count; i++)
        {
            var tags = ready[i].Tags;
            ready[i] = ready[i] with { Key = await keys.FindAsync(tags.Domain, tags.Selector).ConfigureAwait(false) };
        }

        var hashes = await BodyHashes.ComputeAsync(
            message, head.BodyAt, ready.Where(x => x.Key.Code == OriginResult.Pass).Select(x => ScopeOf(x.Tags)),
            cancellationToken).ConfigureAwait(false);
        verdicts.AddRange(ready.Select(x => Verify(head, x.Field, x.Tags, x.Key, hashes)));
        if (signatures.Length > signaturesMax)
        {
            verdicts.Add(new(
                OriginResult.Policy, $"{signatures.Length - signaturesMax} more signatures are not checked", ""));
        }

        return verdicts.ToImmutable();
    }

    public static BodyScope ScopeOf(SignatureTags tags) => new(tags.IsBodyRelaxed, tags.BodyOctets);

    /// <param name="hashes">Must contain the body hash for every signature that has a usable key.</param>
    public static DkimVerdict Verify(
        MessageHead head, HeaderField field, SignatureTags tags, DkimKey key, Dictionary<BodyScope, BodyHash> hashes)
    {
        if (key.Code != OriginResult.Pass)
        {
            return new(key.Code, key.Reason, tags.Domain, tags);
        }

        var body = hashes[ScopeOf(tags)];
        var problem = key.IsExact && QueryName.From(tags.Identity[(tags.Identity.LastIndexOf('@') + 1)..]) is { } name
                && name != tags.Domain ? "key does not allow a subdomain in i="
            : tags.BodyOctets > body.Octets ? "body is shorter than l="
            : !body.Hash.AsSpan().SequenceEqual(tags.BodyHash) ? "body has changed"
            : !key.Verifies(tags.Algorithm, SignedHeader.Hash(head, field, tags), tags.Signature)
                ? "signature did not verify" : "";
        if (problem.Length > 0)
        {
            return new(key.IsTest ? OriginResult.Neutral : OriginResult.Fail, problem, tags.Domain, tags);
        }

        // Anyone can append text after the first l= bytes without breaking the signature (§8.2).
        return tags.BodyOctets < body.Octets
            ? new(OriginResult.Policy, "part of the body is not signed", tags.Domain, tags)
            : new(OriginResult.Pass, "", tags.Domain, tags);
    }

    /// <summary>Runs the checks that need no key. Returns null if they pass.</summary>
    private static DkimVerdict? Refuse(SignatureTags tags, DateTimeOffset now) =>
        tags.Algorithm == "rsa-sha1" ? new(OriginResult.Policy, "SHA-1 is not accepted", tags.Domain, tags)
        : tags.Algorithm is not ("rsa-sha256" or "ed25519-sha256")
            ? new(OriginResult.Neutral, "unknown algorithm", tags.Domain, tags)
        : tags.ExpiresAt <= now.ToUnixTimeSeconds() ? new(OriginResult.Fail, "signature expired", tags.Domain, tags)
        : null;
}
