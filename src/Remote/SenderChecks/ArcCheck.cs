using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Remote.Origin;
using MimeKit.Cryptography;

namespace MailCluster.Remote.SenderChecks;

/// <param name="Sealer">The domain in the seal's d= tag.</param>
/// <param name="Results">The authentication results that the sealer recorded, or null if they are malformed.</param>
internal sealed record ArcSet(string Sealer, AuthenticationResults? Results);

/// <param name="Sets">The sets of a valid chain, newest first.</param>
internal sealed record ArcVerdict(OriginResult Code, string Reason, ImmutableArray<ArcSet> Sets);

/// <summary>Validates an Authenticated Received Chain (RFC 8617 §5.2).</summary>
internal static partial class ArcCheck
{
    /// <summary>The limit of RFC 8617 §4.2.1.</summary>
    public const int SetsMax = 50;

    public const string ResultsName = "arc-authentication-results";
    public const string SignatureName = "arc-message-signature";
    public const string SealName = "arc-seal";

    /// <summary>White space and comments (RFC 5322 §3.2.2), without nesting.</summary>
    private const string Cfws = @"(?>\s|\((?>[^()\\]|\\.)*\))*";

    public static async ValueTask<ArcVerdict> CheckAsync(
        MessageHead head, IOctets message, DkimKeys keys, CancellationToken cancellationToken)
    {
        HeaderField[] results = [.. head.Named(ResultsName)];
        HeaderField[] signatures = [.. head.Named(SignatureName)];
        HeaderField[] seals = [.. head.Named(SealName)];
        var count = seals.Length;
        if (results.Length + signatures.Length + count == 0)
        {
            return new(OriginResult.None, "no chain", []);
        }

        if (count is 0 or > SetsMax || results.Length != count || signatures.Length != count
            || !Order(results) || !Order(signatures) || !Order(seals))
        {
            return Fail("ARC sets are incomplete or misnumbered");
        }

        var sealTags = seals.Select(x => TagsOf(x)!).ToArray();
        for (var i = 0; i < count; i++)
        {
            var status = sealTags[i].GetValueOrDefault("cv")?.ToLowerInvariant();
            if (status != (i == 0 ? "none" : "pass") || sealTags[i].ContainsKey("h"))
            {
                return Fail($"seal {i + 1} has an invalid cv= or h= tag");
            }
        }

        if (SignatureTags.Parse(signatures[^1], isArc: true, out var problem) is not { } tags)
        {
            return Fail("latest signature: " + problem);
        }

        var key = await keys.FindAsync(tags.Domain, tags.Selector).ConfigureAwait(false);

        // Without c= the RFC means "simple", but sealers that follow its drafts mean "relaxed".
        SignatureTags[] readings = TagsOf(signatures[^1])!.ContainsKey("c") ? [tags]
            : [tags, tags with { IsHeaderRelaxed = true, IsBodyRelaxed = true }];
        var scopes = key.Code == OriginResult.Pass ? readings.Select(DkimCheck.ScopeOf) : [];
        var hashes = await BodyHashes.ComputeAsync(message, head.BodyAt, scopes, cancellationToken)
            .ConfigureAwait(false);
        var signed = readings.Select(x => DkimCheck.Verify(head, signatures[^1], x, key, hashes))
            .MinBy(x => x.Code != OriginResult.Pass)!;
        return signed.Code != OriginResult.Pass ? Fail("latest signature: " + signed.Reason)
            : await VerifySealsAsync(results, signatures, seals, sealTags, keys).ConfigureAwait(false);
    }

    /// <summary>Returns the highest instance in the header, and whether its seal says cv=fail (§5.1).</summary>
    public static (int Instance, bool HasFailed) EndOf(MessageHead head)
    {
        var highest = head.Fields.Where(static x => x.Name is ResultsName or SignatureName or SealName)
            .Select(InstanceOf).DefaultIfEmpty().Max();
        return (highest, head.Named(SealName).Any(x => InstanceOf(x) == highest
            && string.Equals(TagsOf(x)?.GetValueOrDefault("cv"), "fail", StringComparison.OrdinalIgnoreCase)));
    }

    /// <summary>Each seal covers all sets up to its own, including itself with an empty b= (§5.1.1).</summary>
    private static async ValueTask<ArcVerdict> VerifySealsAsync(
        HeaderField[] results, HeaderField[] signatures, HeaderField[] seals, Dictionary<string, string>[] tags,
        DkimKeys keys)
    {
        var sealedOctets = new ArrayBufferWriter<byte>();
        var sets = ImmutableArray.CreateBuilder<ArcSet>();
        for (var i = 0; i < seals.Length; i++)
        {
            sealedOctets.Write(SignedHeader.Relaxed(results[i].Octets.Span));
            sealedOctets.Write(SignedHeader.Relaxed(signatures[i].Octets.Span));
            var domain = QueryName.From(tags[i].GetValueOrDefault("d", ""));
            var selector = QueryName.From(tags[i].GetValueOrDefault("s", ""));
            var signature = TagList.Base64(tags[i].GetValueOrDefault("b"));
            if (domain is null || selector is null || signature is null || !SignatureTags.Number(tags[i], "t", out _))
            {
                return Fail($"seal {i + 1} lacks a tag");
            }

            using var seal = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            seal.AppendData(sealedOctets.WrittenSpan);
            seal.AppendData(SignedHeader.Relaxed(SignedHeader.WithoutSignature(seals[i])).AsSpan()[..^2]);
            var key = await keys.FindAsync(domain, selector).ConfigureAwait(false);
            var algorithm = tags[i].GetValueOrDefault("a", "").ToLowerInvariant();
            if (key.Code != OriginResult.Pass || !key.Verifies(algorithm, seal.GetHashAndReset(), signature))
            {
                return Fail($"seal {i + 1}: {(key.Reason.Length > 0 ? key.Reason : "signature did not verify")}");
            }

            sealedOctets.Write(SignedHeader.Relaxed(seals[i].Octets.Span));
            sets.Insert(0, new(domain, ReadResults(results[i])));
        }

        return new(OriginResult.Pass, "", sets.ToImmutable());
    }

    /// <summary>Sorts the fields by i=. Returns false unless they are numbered 1 to n.</summary>
    private static bool Order(HeaderField[] fields)
    {
        int[] instances = [.. fields.Select(InstanceOf)];
        Array.Sort(instances, fields);
        return instances.SequenceEqual(Enumerable.Range(1, fields.Length));
    }

    /// <summary>
    /// Returns the i= value, or 0 if there is none. It must come first in ARC-Authentication-Results, but can be
    /// anywhere in the other fields (§4.1).
    /// </summary>
    public static int InstanceOf(HeaderField field)
    {
        var text = field.Name == ResultsName ? Instance().Match(field.Text).Groups[1].Value
            : TagsOf(field)?.GetValueOrDefault("i");
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var instance) ? instance : 0;
    }

    /// <summary>The tags of a signature or seal, without comments around its instance; null if malformed.</summary>
    private static Dictionary<string, string>? TagsOf(HeaderField field) =>
        TagList.Parse(WithPlainInstance(field.Text)) is { } tags && tags.Keys.All(TagList.IsTagName) ? tags : null;

    public static string WithPlainInstance(string value) => Instance().Replace(value, "i=$1;");

    /// <summary>§3.9, §4.1: [CFWS] "i" [CFWS] "=" [CFWS] position [CFWS] ";" at the start of a field.</summary>
    [GeneratedRegex($@"\A{Cfws}i{Cfws}={Cfws}([0-9]{{1,2}}){Cfws};")]
    private static partial Regex Instance();

    private static AuthenticationResults? ReadResults(HeaderField field) =>
        AuthenticationResults.TryParse(Encoding.UTF8.GetBytes(WithPlainInstance(field.Text)), out var results)
            ? results : null;

    private static ArcVerdict Fail(string reason) => new(OriginResult.Fail, reason, []);
}
