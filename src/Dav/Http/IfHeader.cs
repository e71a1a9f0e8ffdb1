namespace MailCluster.Dav.Http;

/// <summary>
/// The If header (RFC 4918 §10.4). There are no locks, so the only state tokens are sync tokens (RFC 6578 §5).
/// </summary>
internal static class IfHeader
{
    /// <summary>Each list may cost a read of the store.</summary>
    private const int ListsMax = 32;

    /// <summary>Returns the lists, of which one must hold. Returns null if the header is malformed.</summary>
    public static List<StateList>? Parse(string header)
    {
        var lists = new List<StateList>();
        string? resource = null;
        StateList? open = null;
        var isNegated = false;
        for (var rest = header.AsSpan().Trim(); !rest.IsEmpty; rest = rest.TrimStart())
        {
            var length = 1;
            switch (rest[0])
            {
                case '(' when open is null && lists.Count < ListsMax:
                    open = new(resource, []);
                    break;
                case ')' when open is { Conditions.Count: > 0 } && !isNegated:
                    lists.Add(open);
                    open = null;
                    break;
                case '<' or '[' when rest.IndexOf(rest[0] == '<' ? '>' : ']') is > 0 and var end:
                    var text = rest[1..end].Trim().ToString();
                    open?.Conditions.Add(new(isNegated, rest[0] == '[', text));
                    (resource, isNegated, length) = (open is null ? text : resource, false, end + 1);
                    break;
                case 'N' or 'n' when open is not null && rest.StartsWith("Not", StringComparison.OrdinalIgnoreCase):
                    (isNegated, length) = (true, 3);
                    break;
                default:
                    return null;
            }

            rest = rest[length..];
        }

        return open is null && lists.Count > 0 ? lists : null;
    }

    /// <param name="Resource">The href that the conditions apply to, or null for the request's target.</param>
    internal sealed record StateList(string? Resource, List<Condition> Conditions)
    {
        public bool Holds(string? etag, string? syncToken) => Conditions.TrueForAll(
            condition => (condition.Value == (condition.IsETag ? etag : syncToken)) != condition.IsNegated);
    }

    internal sealed record Condition(bool IsNegated, bool IsETag, string Value);
}
