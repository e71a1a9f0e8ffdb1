using Amazon.S3.Model;

namespace MailCluster.Objects;

/// <summary>The objects that the filter of a lifecycle rule selects.</summary>
/// <param name="HasSizeLimit">Objects and packs have all sizes, so such a rule selects some of them.</param>
/// <param name="NeedsTag">Our objects have no tags, so such a rule selects none of them.</param>
internal sealed record RuleScope(string Prefix, bool HasSizeLimit, bool NeedsTag)
{
    private const int StoreIdLength = 32;
    private const string Bodies = "/bodies/";

    public bool CoversAll => this is { Prefix: "", HasSizeLimit: false, NeedsTag: false };

    public static RuleScope Of(LifecycleRule rule)
    {
#pragma warning disable CS0618 // Servers still send the prefix in its older place, outside the filter.
        var scope = new RuleScope(rule.Prefix ?? "", HasSizeLimit: false, NeedsTag: false);
#pragma warning restore CS0618
        return scope.Narrow(rule.Filter?.LifecycleFilterPredicate);
    }

    /// <summary>Returns whether the rule selects the marker, or any name that begins with STORE/bodies/.</summary>
    /// <param name="store">The id of the store that owns the bucket. If it is null, any id counts.</param>
    public bool CoversSome(string? store)
    {
        if (NeedsTag)
        {
            return false;
        }

        store ??= string.Concat(Prefix.TakeWhile(char.IsAsciiHexDigitLower).Take(StoreIdLength))
            .PadRight(StoreIdLength, '0');
        var names = store + Bodies;
        return names.StartsWith(Prefix, StringComparison.Ordinal)
            || Prefix.StartsWith(names, StringComparison.Ordinal)
            || ObjectStores.MarkerName.StartsWith(Prefix, StringComparison.Ordinal);
    }

    /// <summary>Some tools write empty elements and zeros for the conditions that they do not use.</summary>
    private RuleScope Narrow(LifecycleFilterPredicate? predicate) => predicate switch
    {
        LifecycleAndOperator all => (all.Operands ?? []).Aggregate(this, static (scope, one) => scope.Narrow(one)),
        LifecyclePrefixPredicate { Prefix: { Length: > 0 } prefix } => this with { Prefix = prefix },
        LifecycleTagPredicate { Tag.Key.Length: > 0 } => this with { NeedsTag = true },
        LifecycleObjectSizeGreaterThanPredicate { ObjectSizeGreaterThan: > 0 } => this with { HasSizeLimit = true },
        LifecycleObjectSizeLessThanPredicate { ObjectSizeLessThan: > 0 } => this with { HasSizeLimit = true },
        _ => this,
    };
}
