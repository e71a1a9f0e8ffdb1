using System.Text;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>Parses the search keys of SEARCH, SORT and THREAD.</summary>
/// <param name="now">The current time, for OLDER and YOUNGER (RFC 5032 §3).</param>
/// <param name="charset">The encoding of the search strings, or null for UTF-8.</param>
internal sealed class SearchReader(DateTimeOffset now, ImapSelection selection, Encoding? charset)
{
    /// <summary>
    /// The maximum length of a search string. Matching can take time proportional to its length times the message's.
    /// </summary>
    private const int TextLengthMax = 2000;

    private readonly SearchTree _tree = new();

    /// <summary>The program was refused for its size, not for its syntax.</summary>
    public bool IsTooLarge => _tree.IsTooLarge;

    /// <summary>The search has a MODSEQ key, so the response includes the highest MODSEQ (RFC 7162 §3.1.5).</summary>
    public bool AsksModSeq { get; private set; }

    /// <summary>A key names messages by their sequence numbers.</summary>
    public bool HasNumbers { get; private set; }

    /// <summary>
    /// Parses all keys and combines them with AND. Returns null on a syntax error or if the search is too large.
    /// </summary>
    public SearchKey.And? ReadAll(ref ImapArguments arguments)
    {
        while (!_tree.IsTooLarge)
        {
            if (TryTakeOperator(ref arguments))
            {
                continue;
            }

            if (Read(ref arguments) is not { } key)
            {
                return null;
            }

            _tree.Add(key);
            while (arguments.TryTake((byte)')'))
            {
                if (!_tree.TryCloseList())
                {
                    return null;
                }
            }

            if (!arguments.TryTakeSpace())
            {
                return _tree.Build();
            }
        }

        return null;
    }

    private bool TryTakeOperator(ref ImapArguments arguments)
    {
        SearchOperator? taken = arguments.TryTake((byte)'(') ? SearchOperator.And
            : arguments.TryTakeWord("OR"u8) ? SearchOperator.Or
            : arguments.TryTakeWord("NOT"u8) ? SearchOperator.Not : null;
        if (taken is not null)
        {
            _tree.Open(taken.Value);
            _ = arguments.TryTakeSpace();
        }

        return taken is not null;
    }

    private SearchKey? Read(ref ImapArguments arguments)
    {
        if (arguments.TryTakeSet(out var set))
        {
            HasNumbers |= set != SequenceSet.Saved;
            return InSet(set, isUid: false);
        }

        if (!arguments.TryTakeAtom(out var name))
        {
            return null;
        }

        return OfView(name.ToUpperInvariant()) ?? ReadWith(name.ToUpperInvariant(), ref arguments);
    }

    private SearchKey.Of? OfView(string name) => name switch
    {
        "ALL" => new(static (_, _, _) => true),
        "ANSWERED" => Has(MessageAttributes.Answered),
        "DELETED" => Has(MessageAttributes.Deleted),
        "DRAFT" => Has(MessageAttributes.Draft),
        "NEW" => new((_, _, message) => IsRecent(message) && !message.IsSeen),
        "OLD" => new((_, _, message) => !IsRecent(message)),
        "RECENT" => new((_, _, message) => IsRecent(message)),
        "FLAGGED" => Has(MessageAttributes.Flagged),
        "SEEN" => Has(MessageAttributes.Seen),
        "SAVEDATESUPPORTED" => new(static (_, _, _) => true),
        "UNANSWERED" => HasNot(MessageAttributes.Answered),
        "UNDELETED" => HasNot(MessageAttributes.Deleted),
        "UNDRAFT" => HasNot(MessageAttributes.Draft),
        "UNFLAGGED" => HasNot(MessageAttributes.Flagged),
        "UNSEEN" => HasNot(MessageAttributes.Seen),
        _ => null,
    };

    private SearchKey.InSet InSet(SequenceSet set, bool isUid) => set == SequenceSet.Saved
        ? new(selection.SavedUids, IsUid: true) : new(set, isUid);

    private bool IsRecent(FolderMessage message) => selection.Recent.Contains(message.Uid);

    private static SearchKey.Of Has(MessageAttributes flag) => new((_, _, message) => (message.Flags & flag) != 0);

    private static SearchKey.Of HasNot(MessageAttributes flag) => new((_, _, message) => (message.Flags & flag) == 0);

    private SearchKey? ReadWith(string name, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeSpace())
        {
            return null;
        }

        switch (name)
        {
            case "UID":
                return Unquote(ref arguments, out var set) && set.TryTakeSet(out var uids) && set.IsAtEnd
                    ? InSet(uids, isUid: true) : null;
            case "MODSEQ":
                return ReadModSeq(ref arguments);
            case "KEYWORD" or "UNKEYWORD":
                return arguments.TryTakeText(out var keyword) ? OfKeyword(keyword, name == "KEYWORD") : null;
            case "LARGER" or "SMALLER" or "OLDER" or "YOUNGER":
                return Unquote(ref arguments, out var digits) && digits.TryTakeNumber64(out var number)
                    && digits.IsAtEnd ? OfNumber(name, number) : null;
            case "BEFORE" or "ON" or "SINCE" or "SENTBEFORE" or "SENTON" or "SENTSINCE":
                return arguments.TryTakeDate(out var date) ? OfDate(name, date) : null;
            case "SAVEDBEFORE" or "SAVEDON" or "SAVEDSINCE":
                return arguments.TryTakeDate(out var saved) ? OfSaveDate(name, saved) : null;
            case "EMAILID":
                return arguments.TryTakeAtom(out var id)
                    ? new SearchKey.Of((_, _, message) => ObjectIds.Of(message) == id) : null;
            case "THREADID":
                // This server assigns no thread ids, so nothing matches.
                return arguments.TryTakeAtom(out _) ? new SearchKey.Of(static (_, _, _) => false) : null;
            case "HEADER":
                return arguments.TryTakeText(out var field) && arguments.TryTakeSpace()
                    && TryTakeWords(ref arguments, out var value) ? new SearchKey.Field(field, value) : null;
            case "FROM" or "TO" or "CC" or "BCC" or "SUBJECT":
                return TryTakeWords(ref arguments, out var text) ? new SearchKey.Field(name, text) : null;
            case "BODY" or "TEXT":
                return TryTakeWords(ref arguments, out var words)
                    ? new SearchKey.Contains(words, name == "TEXT") : null;
            default:
                return null;
        }
    }

    /// <summary>Some libraries put every argument in quotes, numbers and sets included.</summary>
    private static bool Unquote(scoped ref ImapArguments arguments, out ImapArguments inner)
    {
        var isTaken = arguments.TryTakeAString(out var octets);
        inner = new(octets);
        return isTaken;
    }

    private bool TryTakeWords(ref ImapArguments arguments, out string words)
    {
        if (charset is null)
        {
            return arguments.TryTakeText(out words) && words.Length <= TextLengthMax;
        }

        var isTaken = arguments.TryTakeAString(out var octets);
        words = charset.GetString(octets);
        return isTaken && words.Length <= TextLengthMax;
    }

    /// <summary>["/flags/…" SP ("priv" / "shared" / "all") SP] mod-sequence-value (RFC 7162 §3.1.5).</summary>
    private SearchKey.Of? ReadModSeq(ref ImapArguments arguments)
    {
        if (arguments.IsNext((byte)'"') && !(arguments.TryTakeString(out _) && arguments.TryTakeSpace()
            && arguments.TryTakeAtom(out _) && arguments.TryTakeSpace()))
        {
            return null;
        }

        AsksModSeq = true;
        return arguments.TryTakeNumber64(out var min)
            ? new((_, _, message) => message.ModSeq.Value >= min) : null;
    }

    private SearchKey.Of OfKeyword(string keyword, bool isSet)
    {
        int[] indexes = [.. KeywordSet.Find(selection.View.Keywords, [keyword]).Indexes()];
        return new((_, _, message) => HasAny(message.AllKeywords, indexes) == isSet);

        static bool HasAny(KeywordSet keywords, ReadOnlySpan<int> indexes) =>
            indexes is [var first, .. var rest] && (keywords.Contains(first) || HasAny(keywords, rest));
    }

    private SearchKey.Of OfNumber(string name, long number)
    {
        var then = now.ToUnixTimeMilliseconds() - (Math.Min(number, int.MaxValue) * 1000L);
        return name switch
        {
            "LARGER" => new((_, _, message) => message.WireOctets > number),
            "SMALLER" => new((_, _, message) => message.WireOctets < number),
            "OLDER" => new((_, _, message) => message.InternalDate <= then),
            _ => new((_, _, message) => message.InternalDate >= then),
        };
    }

    /// <summary>Creates the key for SAVEDBEFORE, SAVEDON or SAVEDSINCE (RFC 8514 §4.3).</summary>
    private static SearchKey.Of OfSaveDate(string name, DateOnly date)
    {
        var test = TestOf(name["SAVED".Length..], date);
        return new((_, _, message) => test(DateOnly.FromDateTime(message.Number.Given.UtcDateTime)));
    }

    private static Func<DateOnly, bool> TestOf(string name, DateOnly date) => name switch
    {
        "BEFORE" => day => day < date,
        "ON" => day => day == date,
        _ => day => day >= date,
    };

    private static SearchKey OfDate(string name, DateOnly date)
    {
        var test = TestOf(name.Replace("SENT", "", StringComparison.Ordinal), date);
        return name.StartsWith("SENT", StringComparison.Ordinal)
            ? new SearchKey.Sent(test)
            : new SearchKey.Of((_, _, message) => test(DateOnly.FromDateTime(
                DateTimeOffset.FromUnixTimeMilliseconds(message.InternalDate).UtcDateTime)));
    }
}
