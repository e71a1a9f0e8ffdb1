using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Queries;

/// <summary>The data that a filter or a sort reads. A higher value costs more to read.</summary>
[Flags]
internal enum EmailFacts
{
    None = 0,
    SizeOrDate = 1,
    Folders = 2,
    Keywords = 4,
    Threads = 8,
    Header = 16,
    Structure = 32,
    Body = 64,
}

/// <summary>The filter of an Email/query (RFC 8621 §4.4.1). It tests many Emails at once.</summary>
/// <param name="SelectAsync">Returns the matching Emails, in their order.</param>
internal sealed record EmailFilter(
    EmailFacts Needs, Func<EmailScan, List<StoredEmail>, ValueTask<List<StoredEmail>>> SelectAsync)
{
    /// <summary>With the limit on conditions, it bounds the memory of a filter (invariant I8).</summary>
    private const int WordsMax = 64;

    private static readonly string[] Fields = ["from", "to", "cc", "bcc", "subject"];

    private static readonly string[] KeywordTests =
        ["hasKeyword", "notKeyword", "allInThreadHaveKeyword", "someInThreadHaveKeyword", "noneInThreadHaveKeyword"];

    private static readonly string[] Conditions =
    [
        "inMailbox", "inMailboxOtherThan", "before", "after", "minSize", "maxSize", .. KeywordTests, "hasAttachment",
        "text", "body", "header", .. Fields,
    ];

    /// <summary>All matches are among what <see cref="EmailReader.FindMarkedAsync"/> finds for this keyword.</summary>
    public string? Mark
    {
        get => field ?? Parts?.Select(static part => part.Mark).OfType<string>().MinBy(static mark => mark == "$seen");
        private init;
    }

    /// <summary>Is set for a condition that the index can test.</summary>
    private EmailRange? Range { get; init; }

    /// <summary>Is set for a conjunction.</summary>
    private EmailFilter[]? Parts { get; init; }

    /// <summary>Returns a range that all results are in, and the rest of the filter.</summary>
    public static (EmailRange Range, EmailFilter Filter) Read(JmapCall call, QueryTerms terms)
    {
        var whole = terms.ReadFilter(Conditions, fields => All(ReadCondition(call.Request, fields)), Combine);
        var parts = whole.Parts ?? [whole];
        var range = parts.Select(static part => part.Range).OfType<EmailRange>().Aggregate(
            new EmailRange(), static (all, one) =>
                new(all.Folder ?? one.Folder, Math.Max(all.From, one.From), Math.Min(all.Before, one.Before)));
        return (range,
            All(parts.Where(part => part.Range is not { } own || (own.Folder ?? range.Folder) != range.Folder)));
    }

    /// <param name="test">The name of a condition or of a sort.</param>
    public static EmailFilter OfKeyword(string test, string keyword)
    {
        var name = keyword.ToLowerInvariant();
        return test switch
        {
            "hasKeyword" => Where(EmailFacts.Keywords, Has) with { Mark = name == "$seen" ? null : name },
            "notKeyword" => Where(EmailFacts.Keywords, one => !Has(one)) with { Mark = name == "$seen" ? name : null },
            "allInThreadHaveKeyword" => WhereThread(thread => thread.All(Has)),
            "someInThreadHaveKeyword" => WhereThread(thread => thread.Any(Has)),
            _ => WhereThread(thread => !thread.Any(Has)),
        };

        bool Has(StoredEmail email) => email.Keywords.Contains(name);
    }

    private static IEnumerable<EmailFilter> ReadCondition(JmapRequest request, JsonFields fields)
    {
        // An unknown folder is treated as an empty one, and so is one that the caller may not read.
        if (fields.Text("inMailbox") is { } id && (Ids.Folder(request.Resolve(id)) ?? default) is var folder)
        {
            yield return Where(EmailFacts.Folders, one => one.Folders.Contains(folder)) with { Range = new(folder) };
        }

        if (fields.Texts("inMailboxOtherThan")?.Select(request.Resolve).Select(Ids.Folder).ToHashSet() is { } others)
        {
            yield return Where(EmailFacts.Folders, email => email.Rows.Any(row => !others.Contains(row.Folder)));
        }

        var times = new EmailRange(
            null, Milliseconds("after") ?? long.MinValue, Milliseconds("before") ?? long.MaxValue);
        if (times.HasTimes)
        {
            yield return Where(EmailFacts.SizeOrDate, one => times.Contains(one.Rows[0])) with { Range = times };
        }

        var (min, max) = (fields.Number("minSize"), fields.Number("maxSize"));
        if ((min ?? max) is not null)
        {
            yield return Where(EmailFacts.SizeOrDate, email => !(email.Size < min || email.Size >= max));
        }

        foreach (var test in KeywordTests)
        {
            if (fields.Text(test) is { } keyword)
            {
                yield return OfKeyword(test, keyword);
            }
        }

        if (fields.Flag("hasAttachment") is { } wanted)
        {
            yield return new(EmailFacts.Structure, (scan, emails) => scan.SelectByAttachmentAsync(emails, wanted));
        }

        foreach (var keys in ReadTexts(fields)
            .GroupBy(static key => key.Depth, static (_, all) => new SearchKey.And([.. all])))
        {
            var needs = keys.Depth == SearchDepth.Body ? EmailFacts.Body : EmailFacts.Header;
            yield return new(needs, (scan, emails) => scan.SearchAsync(emails, keys));
        }

        long? Milliseconds(string name) => fields.UtcDate(name) is { } time
            ? time.ToUnixTimeMilliseconds() + Math.Sign(time.Ticks % TimeSpan.TicksPerMillisecond) : null;
    }

    private static List<SearchKey> ReadTexts(JsonFields fields)
    {
        List<SearchKey> keys =
        [
            .. Fields.SelectMany(name => Words(name, fields.Text(name)), InField),
            .. Words("body", fields.Text("body")).Select(InBody),
            .. Words("text", fields.Text("text")).Select(static word =>
                Fields.Aggregate(InBody(word), (any, name) => new SearchKey.Or(any, InField(name, word)))),
        ];
        if (fields.Texts("header") is [{ Length: > 0 and <= SearchWords.LengthMax } header, .. { Length: <= 1 } value])
        {
            keys.AddRange(
                Words("header", value.FirstOrDefault()).DefaultIfEmpty("").Select(one => InField(header, one)));
        }
        else if (fields.Node("header") is not null)
        {
            fields.Refuse("header", "must have the name of a field, and at most one text");
        }

        return keys;

        static SearchKey InField(string name, string word) => new SearchKey.Phrase(name.ToUpperInvariant(), word);

        static SearchKey InBody(string word) => new SearchKey.Phrase(null, word);

        IEnumerable<string> Words(string name, string? text)
        {
            if (text?.Length > SearchWords.LengthMax || SearchWords.Split(text ?? "").Skip(WordsMax).Any())
            {
                fields.Refuse(name, $"can have at most {WordsMax} words and {SearchWords.LengthMax} characters");
                return [];
            }

            return text is null ? [] : SearchWords.Split(text);
        }
    }

    private static EmailFilter Where(EmailFacts needs, Predicate<StoredEmail> test) =>
        new(needs, (_, emails) => new(emails.FindAll(test)));

    private static EmailFilter WhereThread(Func<IEnumerable<StoredEmail>, bool> test) =>
        new(EmailFacts.Threads, (scan, emails) => scan.SelectByThreadAsync(emails, test));

    private static EmailFilter Combine(FilterOperator kind, EmailFilter[] parts) =>
        kind == FilterOperator.Not ? All(parts.Select(Not))
        : kind == FilterOperator.And || parts.Length == 1 ? All(parts) : Not(All(parts.Select(Not)));

    /// <summary>It always needs something, because a filter that needs nothing is taken to match everything.</summary>
    private static EmailFilter Not(EmailFilter part) => new(part.Needs | EmailFacts.SizeOrDate, async (scan, emails) =>
        [.. emails.Except<StoredEmail>(await part.SelectAsync(scan, emails), ReferenceEqualityComparer.Instance)]);

    /// <summary>The cheap parts run first, so that fewer messages are read.</summary>
    private static EmailFilter All(IEnumerable<EmailFilter> filters)
    {
        EmailFilter[] parts =
            [.. filters.SelectMany(static one => one.Parts ?? [one]).OrderBy(static one => one.Needs)];
        return new(parts.Aggregate(EmailFacts.None, static (all, one) => all | one.Needs), RunAsync) { Parts = parts };

        async ValueTask<List<StoredEmail>> RunAsync(EmailScan scan, List<StoredEmail> emails)
        {
            foreach (var part in parts.TakeWhile(_ => emails.Count > 0))
            {
                await scan.TakeTurnAsync();
                emails = await part.SelectAsync(scan, emails);
            }

            return emails;
        }
    }
}
