using MailCluster.Shared.Imap;

namespace MailCluster.Jmap.Core;

internal enum FilterOperator
{
    And,
    Or,

    /// <summary>None of the conditions may match.</summary>
    Not,
}

/// <summary>One entry of "sort".</summary>
/// <param name="Keyword">The further property of RFC 8621 §4.4.2.</param>
internal sealed record Comparator(string Property, bool IsAscending, string? Keyword)
{
    public static readonly string[] Collations = ["i;unicode-casemap"];

    /// <summary>Returns a key whose ordinal order is that of RFC 5051.</summary>
    public static string Fold(string text) => SortText.Of(text);
}

/// <summary>Reads "filter" and "sort" (RFC 8620 §5.5). <see cref="Check"/> reports what was wrong with them.</summary>
internal class QueryTerms(JmapCall call)
{
    /// <summary>Every object is tested against each condition, so these bound the time of a query.</summary>
    private const int ConditionsMax = 1000;
    private const int ComparatorsMax = 16;

    private JmapError? _error;
    private int _conditions;

    /// <summary>Call it after reading the filter, the sort and any further arguments.</summary>
    public JmapError? Check() => call.Arguments.CheckArguments() ?? _error;

    /// <summary>A missing filter is read as a condition without properties.</summary>
    /// <param name="known">The properties of a condition. Any other one gives unsupportedFilter.</param>
    /// <param name="condition">Must read every known property.</param>
    public T ReadFilter<T>(string[] known, Func<JsonFields, T> condition, Func<FilterOperator, T[], T> combine)
    {
        return Read(call.Arguments.Map("filter") ?? []);

        T Read(JsonObject filter)
        {
            var fields = new JsonFields(filter);
            T result;
            if (++_conditions > ConditionsMax)
            {
                _error ??= new("unsupportedFilter", $"A filter can have at most {ConditionsMax} conditions.");
                return condition(new([]));
            }

            if (fields.Text("operator") is { } name)
            {
                var index = Array.IndexOf(["AND", "OR", "NOT"], name);
                _error ??= index < 0 ? JmapError.InvalidArguments("'operator' must be AND, OR or NOT.") : null;
                var parts = (fields.Require("conditions").Objects("conditions") ?? []).TakeWhile(_ => _error is null);
                result = combine((FilterOperator)Math.Max(index, 0), [.. parts.Select(Read)]);
            }
            else
            {
                _error ??= filter.Where(pair => pair.Value is not null && !known.Contains(pair.Key))
                    .Select(static pair => new JmapError("unsupportedFilter", $"'{pair.Key}' is not a condition."))
                    .FirstOrDefault();
                result = condition(fields);
            }

            _error ??= fields.CheckArguments();
            return result;
        }
    }

    /// <summary>Reads the filter of a type whose objects are all in memory.</summary>
    public Func<T, bool> ReadPredicate<T>(string[] known, Func<JsonFields, Func<T, bool>> condition) => ReadFilter(
        known, condition, static (kind, parts) => item => kind == FilterOperator.And
            ? parts.All(part => part(item)) : parts.Any(part => part(item)) == (kind == FilterOperator.Or));

    /// <param name="known">The properties to sort by. Any other one gives unsupportedSort.</param>
    public Comparator[] ReadSort(params string[] known)
    {
        var sort = new List<Comparator>();
        foreach (var entry in call.Arguments.Objects("sort") ?? [])
        {
            var fields = new JsonFields(entry);
            sort.Add(new(fields.RequiredText("property"), fields.Flag("isAscending") ?? true, fields.Text("keyword")));
            var collation = fields.Text("collation");
            fields.Ignore(static _ => true);
            var problem = !known.Contains(sort[^1].Property) ? $"Sort by one of: {string.Join(", ", known)}."
                : collation is not null && !Comparator.Collations.Contains(collation) ? "The collation is unknown."
                : sort.Count > ComparatorsMax ? $"A sort can have at most {ComparatorsMax} comparators." : null;
            _error ??= fields.CheckArguments() ?? (problem is null ? null : new("unsupportedSort", problem));
            if (_error is not null)
            {
                return [];
            }
        }

        return [.. sort];
    }

    /// <summary>Reads the sort of a type whose objects are all in memory. Strings are compared by collation.</summary>
    public Comparer<T> ReadComparer<T>(params (string Property, Func<T, IComparable> Key)[] known)
    {
        var sort = Array.ConvertAll(
            ReadSort([.. known.Select(static one => one.Property)]),
            by => (Array.Find(known, one => one.Property == by.Property).Key, Sign: by.IsAscending ? 1 : -1));
        return Comparer<T>.Create((left, right) => sort
            .Select(by => by.Sign * Compare(by.Key(left), by.Key(right))).FirstOrDefault(static order => order != 0));

        static int Compare(IComparable left, IComparable right) => (left, right) is (string first, string second)
            ? string.CompareOrdinal(Comparator.Fold(first), Comparator.Fold(second)) : left.CompareTo(right);
    }
}
