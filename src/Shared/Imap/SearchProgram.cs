using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Imap;

/// <summary>
/// The searchable text of a message, decoded and normalized by <see cref="ComposedText"/>. It is read only if a search
/// key needs it.
/// </summary>
public interface ISearchedText
{
    /// <summary>Returns the value of each header field with this name.</summary>
    IEnumerable<string> Field(string name);

    /// <summary>The day in the Date field, in the sender's time zone. Null if it is missing or invalid.</summary>
    DateOnly? Sent { get; }

    /// <summary>Null if the body has not been read.</summary>
    string? Body { get; }

    string Header { get; }
}

/// <summary>How much of a message a search key needs to read.</summary>
public enum SearchDepth
{
    /// <summary>Only the metadata in the folder view.</summary>
    View,
    Header,
    Body,
}

/// <summary>A node in the tree of search keys (RFC 9051 §6.4.4).</summary>
public abstract record SearchKey
{
    private SearchKey()
    {
    }

    public virtual SearchDepth Depth => SearchDepth.View;

    /// <param name="place">The message's index in the view.</param>
    /// <param name="text">The message's text, read as far as <see cref="Depth"/> requires.</param>
    public abstract bool Matches(FolderView view, int place, ISearchedText? text);

    /// <summary>Returns the full-text index terms that every matching message must contain.</summary>
    public virtual TermQuery NeededTerms() => TermQuery.Any;

    /// <summary>Whether the key needs no message text other than the given header fields.</summary>
    public virtual bool LooksOnlyAt(Func<string, bool> fields) => true;

    /// <summary>A key that the folder view alone can decide.</summary>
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

            // Find the last range that starts at or before this index.
            var at = ~found.Ranges.BinarySearch((place, int.MaxValue)) - 1;
            return at >= 0 && place < found.Ranges[at].End;
        }
    }

    public sealed record And(ImmutableArray<SearchKey> Keys) : SearchKey
    {
        public override SearchDepth Depth => Keys.IsEmpty ? SearchDepth.View : Keys.Max(static key => key.Depth);

        public override bool Matches(FolderView view, int place, ISearchedText? text)
        {
            // A loop avoids allocating a lambda for every message in the folder.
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

    /// <param name="Text">The text to find. If it is empty, the field only has to exist.</param>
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

    /// <param name="WithHeader">True for TEXT, and false for BODY.</param>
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

    /// <summary>Finds words in their order, with any white space between them (RFC 8621 §4.4.1).</summary>
    /// <param name="Name">The header field to search, or null for the body.</param>
    internal sealed record Phrase(string? Name, string Text) : SearchKey
    {
        public string Text { get; } = UnwrappedText.Of(ComposedText.Of(Text));

        public override SearchDepth Depth => Name is null ? SearchDepth.Body : SearchDepth.Header;

        private string[] Words => field ??= Text.Split(' ');

        private string LongestWord => field ??= Words.MaxBy(static word => word.Length)!;

        public override bool Matches(FolderView view, int place, ISearchedText? text) =>
            Name is null ? IsIn(text!.Body!) : text!.Field(Name).Any(IsIn);

        /// <summary>The index has the white space as it was sent, so only the terms inside words are certain.</summary>
        public override TermQuery NeededTerms() =>
            Words.Aggregate(TermQuery.Any, static (all, word) => all.And(TermQuery.Of(word)));

        public override bool LooksOnlyAt(Func<string, bool> fields) => Name is not null && fields(Name);

        private bool IsIn(string value) => value.Contains(Text, StringComparison.OrdinalIgnoreCase)
            || (Words.Length > 1 && value.Contains(LongestWord, StringComparison.OrdinalIgnoreCase)
                && UnwrappedText.Of(value).Contains(Text, StringComparison.OrdinalIgnoreCase));
    }
}
