using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Imap;

/// <summary>
/// What a search has to know of a message's text, decoded and as <see cref="ComposedText"/>. Asked for only where a key
/// needs it.
/// </summary>
public interface ISearchedText
{
    /// <summary>One entry for each field of that name.</summary>
    IEnumerable<string> Field(string name);

    /// <summary>The Date: field, in the zone of its writer; null: there is none that can be read.</summary>
    DateOnly? Sent { get; }

    /// <summary>Null: the body has not been read.</summary>
    string? Body { get; }

    string Header { get; }
}

/// <summary>How much of a message a search key looks at.</summary>
public enum SearchDepth
{
    /// <summary>What the folder's view tells.</summary>
    View,
    Header,
    Body,
}

/// <summary>A search key (RFC 9051 §6.4.4), a tree.</summary>
public abstract record SearchKey
{
    private SearchKey()
    {
    }

    public virtual SearchDepth Depth => SearchDepth.View;

    /// <param name="place">In the view.</param>
    /// <param name="text">Read as far as <see cref="Depth"/> says.</param>
    public abstract bool Matches(FolderView view, int place, ISearchedText? text);

    /// <summary>No message matches whose texts lack these.</summary>
    public virtual TermQuery NeededTerms() => TermQuery.Any;

    /// <summary>True: of a message's text, only these fields of its header are looked at.</summary>
    public virtual bool LooksOnlyAt(Func<string, bool> fields) => true;

    /// <summary>What the view alone tells.</summary>
    public sealed record Of(Func<FolderView, int, FolderMessage, bool> Test) : SearchKey
    {
        public override bool Matches(FolderView view, int place, ISearchedText? text) => Test(view, place, view[place]);
    }

    public sealed record InSet(SequenceSet Set, bool IsUid) : SearchKey
    {
        private (FolderView View, List<(int First, int End)> Ranges)? _found;

        public override bool Matches(FolderView view, int place, ISearchedText? text)
        {
            if (_found is not { } found || found.View != view)
            {
                _found = found = (view, Set.FindRanges(view, IsUid));
            }

            // The last range that begins at the place or before it.
            var at = ~found.Ranges.BinarySearch((place, int.MaxValue)) - 1;
            return at >= 0 && place < found.Ranges[at].End;
        }
    }

    public sealed record And(ImmutableArray<SearchKey> Keys) : SearchKey
    {
        public override SearchDepth Depth => Keys.IsEmpty ? SearchDepth.View : Keys.Max(static key => key.Depth);

        public override bool Matches(FolderView view, int place, ISearchedText? text)
        {
            // No lambda: this runs for every message of the folder.
            foreach (var key in Keys)
            {
                if (!key.Matches(view, place, text))
                {
                    return false;
                }
            }

            return true;
        }

        public override TermQuery NeededTerms() =>
            Keys.Aggregate(TermQuery.Any, static (all, key) => all.And(key.NeededTerms()));

        public override bool LooksOnlyAt(Func<string, bool> fields) => Keys.All(key => key.LooksOnlyAt(fields));

        /// <summary>The keys that the view alone decides, without reading any text.</summary>
        public And OfView() => new([.. Keys.Where(static key => key.Depth == SearchDepth.View)]);
    }

    public sealed record Or(SearchKey One, SearchKey Other) : SearchKey
    {
        public override SearchDepth Depth => (SearchDepth)Math.Max((int)One.Depth, (int)Other.Depth);

        public override bool Matches(FolderView view, int place, ISearchedText? text) =>
            One.Matches(view, place, text) || Other.Matches(view, place, text);

        public override TermQuery NeededTerms() => One.NeededTerms().Or(Other.NeededTerms());

        public override bool LooksOnlyAt(Func<string, bool> fields) =>
            One.LooksOnlyAt(fields) && Other.LooksOnlyAt(fields);
    }

    public sealed record Not(SearchKey Key) : SearchKey
    {
        public override SearchDepth Depth => Key.Depth;

        public override bool Matches(FolderView view, int place, ISearchedText? text) =>
            !Key.Matches(view, place, text);

        public override bool LooksOnlyAt(Func<string, bool> fields) => Key.LooksOnlyAt(fields);
    }

    /// <param name="Text">Empty: the field is there.</param>
    public sealed record Field(string Name, string Text) : SearchKey
    {
        public string Text { get; } = ComposedText.Of(Text);

        public override SearchDepth Depth => SearchDepth.Header;

        public override bool Matches(FolderView view, int place, ISearchedText? text) =>
            text!.Field(Name).Any(value => value.Contains(Text, StringComparison.OrdinalIgnoreCase));

        public override TermQuery NeededTerms() => TermQuery.Of(Text);

        public override bool LooksOnlyAt(Func<string, bool> fields) => fields(Name);
    }

    public sealed record Sent(Func<DateOnly, bool> Test) : SearchKey
    {
        public override SearchDepth Depth => SearchDepth.Header;

        public override bool Matches(FolderView view, int place, ISearchedText? text) =>
            text!.Sent is { } date && Test(date);
    }

    /// <param name="WithHeader">TEXT, and not BODY.</param>
    public sealed record Contains(string Text, bool WithHeader) : SearchKey
    {
        public string Text { get; } = ComposedText.Of(Text);

        public override SearchDepth Depth => SearchDepth.Body;

        public override bool Matches(FolderView view, int place, ISearchedText? text) =>
            text!.Body!.Contains(Text, StringComparison.OrdinalIgnoreCase)
            || (WithHeader && text.Header.Contains(Text, StringComparison.OrdinalIgnoreCase));

        public override TermQuery NeededTerms() => TermQuery.Of(Text);

        public override bool LooksOnlyAt(Func<string, bool> fields) => false;
    }
}
