using System.Collections.Immutable;
using System.Text;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// SEARCH (RFC 9051 §6.4.4, RFC 3501 §6.4.4). With RETURN or IMAP4rev2, the response is ESEARCH (RFC 4731 §3).
/// </summary>
internal static class Search
{
    public static readonly ImapCommandSpec Spec =
        new("SEARCH", ImapStates.Selected, ImapUpdates.WithoutRemovals, Execute, ExecuteByUid,
            ImapUpdates.WithoutRemovals)
        {
            ReadsView = true,
        };

    [Flags]
    internal enum Results
    {
        None = 0,
        Min = 1,
        Max = 2,
        All = 4,
        Count = 8,
        Save = 16,
    }

    /// <param name="arguments">The text after the command name.</param>
    public static bool SavesResult(ImapArguments arguments) =>
        arguments.TryTakeSpace() && TryTakeResults(ref arguments, out var results) && (results & Results.Save) != 0;

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: false);

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: true);

    private static void Execute(ImapSession session, ref ImapArguments arguments, bool isUid)
    {
        if (TakeResults(session, ref arguments) is not { } results)
        {
            return;
        }

        var view = session.Selection!.View;
        var hasCharset = arguments.TryTakeWord("CHARSET"u8);
        if (TakeProgram(session, ref arguments, results, hasCharset) is var (keys, asksModSeq))
        {
            results = results == Results.None && session.IsRevision2 ? Results.All : results;
            session.Ask(
                new ImapEffect.Search(keys, view), Responder(session, Spec.Verb, results, isUid, asksModSeq));
        }
    }

    /// <summary>Parses the RETURN options of SEARCH or SORT, if any. Returns null if an error reply was sent.</summary>
    public static Results? TakeResults(ImapSession session, ref ImapArguments arguments)
    {
        if (TryTakeResults(ref arguments, out var results))
        {
            return results;
        }

        session.Bad("Invalid RETURN options; use MIN, MAX, ALL, COUNT or SAVE");
        return null;
    }

    /// <summary>Parses the search keys of a command that may save its result.</summary>
    public static (SearchKey.And Keys, bool AsksModSeq)? TakeProgram(
        ImapSession session, ref ImapArguments arguments, Results results, bool hasCharset)
    {
        var (selection, errors) = (session.Selection!, session.ProtocolErrors);
        var program = TakeProgram(session, ref arguments, hasCharset);
        if ((results & Results.Save) != 0 && errors == session.ProtocolErrors)
        {
            // A search that ends in NO clears the saved result; a BAD one leaves it unchanged (RFC 5182 §2.1).
            selection.SavedUids = new([]);
        }

        return program;
    }

    /// <summary>
    /// Returns the action that completes SEARCH or SORT. MIN and MAX are the first and the last message in the order of
    /// the result (RFC 5267 §3.1).
    /// </summary>
    public static Action<Found> Responder(
        ImapSession session, string verb, Results results, bool isUid, bool asksModSeq)
    {
        var (selection, view, tag) = (session.Selection!, session.Selection!.View, session.Tag);
        var code = ResponseCode(selection);
        return found =>
        {
            var chosen = Chosen(results, found.Places);
            var modSeq = asksModSeq && !chosen.IsEmpty ? chosen.Max(index => view[index].ModSeq.Value) : 0;
            uint[] numbers =
                [.. found.Places.Select(index => isUid ? view[index].Uid.Value : (uint)index + 1)];
            if ((results & Results.Save) != 0)
            {
                selection.SavedUids =
                    new([.. chosen.Order().Select(index => (view[index].Uid.Value, view[index].Uid.Value))]);
            }

            if (results == Results.None)
            {
                WriteResults(session, verb, numbers, modSeq);
            }
            else if (results != Results.Save)
            {
                WriteResults(session, numbers, modSeq, results, $"(TAG \"{tag}\"){(isUid ? " UID" : "")}");
            }

            session.Ok($"{verb} completed", code);
        };
    }

    /// <summary>
    /// Returns EXPUNGEISSUED (RFC 5530 §3) if a search that starts now leaves out messages that the client still knows.
    /// </summary>
    public static string? ResponseCode(ImapSelection selection) => selection.HasUntoldRemovals ? "EXPUNGEISSUED" : null;

    /// <summary>Parses the charset name of SEARCH, SORT or THREAD. Returns false if an error reply was sent.</summary>
    /// <param name="encoding">Null for UTF-8, which clients also send when they specify US-ASCII.</param>
    private static bool TryTakeCharset(ImapSession session, ref ImapArguments arguments, out Encoding? encoding)
    {
        encoding = null;
        _ = arguments.TryTakeSpace();
        if (!arguments.TryTakeText(out var charset) || !arguments.TryTakeSpace())
        {
            session.Bad("Expected a charset name and search keys");
            return false;
        }

        charset = charset.ToUpperInvariant();
        if (charset is "UTF-8" or "UTF8" or "US-ASCII" or "ASCII")
        {
            return true;
        }

        encoding = charset is "ISO-8859-1" or "LATIN1"
            ? Encoding.Latin1 : CodePagesEncodingProvider.Instance.GetEncoding(charset);
        if (encoding is null)
        {
            session.No("BADCHARSET (US-ASCII UTF-8)", "Unsupported charset; use UTF-8");
        }

        return encoding is not null;
    }

    /// <summary>
    /// Parses "[charset SP] search-key" for SEARCH, SORT and THREAD. Returns null if an error reply was sent.
    /// </summary>
    public static (SearchKey.And Keys, bool AsksModSeq)? TakeProgram(
        ImapSession session, ref ImapArguments arguments, bool hasCharset = true)
    {
        Encoding? charset = null;
        if (hasCharset && !TryTakeCharset(session, ref arguments, out charset))
        {
            return null;
        }

        var reader = new SearchReader(session.Now, session.Selection!, charset);
        if (reader.ReadAll(ref arguments) is not { } keys || !arguments.IsAtEnd)
        {
            session.Bad(reader.IsTooLarge ? "This search has too many keys or levels" : "Invalid search criteria");
            return null;
        }

        if (reader.AsksModSeq)
        {
            Resync.UseModSeqs(session);
        }

        if (reader.HasNumbers)
        {
            session.KeepNumbers();
        }

        if (session.Selection is { HasUntoldRemovals: true, Latest: var latest })
        {
            // Expunged messages keep their numbers until the client is told, but are not found (RFC 2180 §4.3).
            keys = new(keys.Keys.Add(new SearchKey.Of((_, _, message) => latest.IndexOf(message.Uid) >= 0)));
        }

        return (keys, reader.AsksModSeq);
    }

    /// <summary>
    /// Returns the messages that count for SAVE (RFC 5182 §2.4) and for the highest MODSEQ (RFC 4731 §3.2). If only MIN
    /// or MAX is requested, only those messages count.
    /// </summary>
    private static ImmutableArray<int> Chosen(Results results, ImmutableArray<int> indexes) =>
        indexes.Length < 2 || (results & (Results.All | Results.Count)) != 0 ? indexes
            : (results & (Results.Min | Results.Max)) switch
            {
                Results.Min => indexes[..1],
                Results.Max => indexes[^1..],
                Results.Min | Results.Max => [indexes[0], indexes[^1]],
                _ => indexes,
            };

    private static bool TryTakeResults(ref ImapArguments arguments, out Results results)
    {
        results = Results.None;
        if (!arguments.TryTakeWord("RETURN"u8))
        {
            return true;
        }

        if (!arguments.TryTakeSpace() || !arguments.TryTake((byte)'('))
        {
            return false;
        }

        while (!arguments.TryTake((byte)')'))
        {
            if (!arguments.TryTakeAtom(out var name) || name.ToUpperInvariant() switch
            {
                "MIN" => Results.Min,
                "MAX" => Results.Max,
                "ALL" => Results.All,
                "COUNT" => Results.Count,
                "SAVE" => Results.Save,
                _ => Results.None,
            } is var result && result == Results.None)
            {
                return false;
            }

            results |= result;
            _ = arguments.TryTakeSpace();
        }

        results = results == Results.None ? Results.All : results;
        return arguments.TryTakeSpace();
    }

    private static void WriteResults(ImapSession session, string verb, uint[] numbers, long modSeq)
    {
        session.Output.Say("* " + verb);
        foreach (var number in numbers)
        {
            session.Output.Say(" ");
            session.Output.Say((long)number);
        }

        session.Output.Say(modSeq > 0 ? $" (MODSEQ {modSeq})\r\n" : "\r\n");
    }

    private static void WriteResults(ImapSession session, uint[] numbers, long modSeq, Results results, string head)
    {
        var output = session.Output;
        output.Say("* ESEARCH " + head);
        if (numbers.Length > 0)
        {
            output.Say((results & Results.Min) != 0 ? $" MIN {numbers[0]}" : "");
            output.Say((results & Results.Max) != 0 ? $" MAX {numbers[^1]}" : "");
            output.Say((results & Results.All) != 0 ? $" ALL {SequenceSet.Of(numbers)}" : "");
        }

        output.Say((results & Results.Count) != 0 ? $" COUNT {numbers.Length}" : "");
        output.Say(modSeq > 0 ? $" MODSEQ {modSeq}\r\n" : "\r\n");
    }
}
