using System.Collections.Immutable;

namespace MailCluster.Shared.Sieve.Syntax;

internal enum ArgumentKind
{
    None,
    Number,
    String,
    Strings,

    /// <summary>A string in which variables are not expanded.</summary>
    Name,
    Names,
}

internal enum TestCount
{
    None,
    One,
    List,
}

/// <param name="Group">At most one tag of a group may be given.</param>
/// <param name="Extension">The capability that the script must require for this tag.</param>
internal sealed record TagSyntax(
    string Name, string Group, ArgumentKind Value = ArgumentKind.None, string? Extension = null);

/// <summary>The arguments of one command or test.</summary>
internal sealed record NodeSyntax(string? Extension, TagSyntax[] Tags, params ArgumentKind[] Arguments)
{
    /// <summary>The position of an argument that may be left out, or -1.</summary>
    public int Optional { get; init; } = -1;

    public TestCount Tests { get; init; }

    public bool HasBlock { get; init; }
}

/// <summary>Every command and test, with its tags and arguments.</summary>
internal static class SieveGrammar
{
    private const ArgumentKind Number = ArgumentKind.Number;
    private const ArgumentKind Text = ArgumentKind.String;
    private const ArgumentKind Texts = ArgumentKind.Strings;
    private const ArgumentKind Name = ArgumentKind.Name;
    private const ArgumentKind Names = ArgumentKind.Names;

    public static readonly ImmutableArray<string> Capabilities =
    [
        "body", "comparator-i;ascii-casemap", "comparator-i;ascii-numeric", "comparator-i;octet", "copy", "date",
        "duplicate", "editheader", "encoded-character", "enotify", "envelope", "environment", "ereject", "extracttext",
        "fileinto", "foreverypart", "ihave", "imap4flags", "include", "index", "mailbox", "mime", "regex", "reject",
        "relational", "spamtest", "spamtestplus", "special-use", "subaddress", "vacation", "vacation-seconds",
        "variables",
    ];

    /// <summary>The key of "notify" in a script that requires the draft. No script can spell it.</summary>
    public const string DraftNotify = "draft notify";

    private static readonly TagSyntax[] Match =
    [
        Tag("comparator", Name), .. OneOf("match", "is", "contains", "matches"),
        new("regex", "match", Extension: "regex"), new("count", "match", Name, "relational"),
        new("value", "match", Name, "relational"),
    ];

    private static readonly TagSyntax[] AddressPart =
    [
        .. OneOf("part", "all", "localpart", "domain"), new("user", "part", Extension: "subaddress"),
        new("detail", "part", Extension: "subaddress"),
    ];

    private static readonly TagSyntax[] Index = [Tag("index", Number, "index"), Tag("last", extension: "index")];
    private static readonly TagSyntax[] Mime = [Tag("mime", extension: "mime"), Tag("anychild", extension: "mime")];
    private static readonly TagSyntax[] Priority = OneOf("priority", "low", "normal", "high");

    /// <summary>RFC 5229 §4.1. Modifiers of the same precedence exclude each other.</summary>
    private static readonly TagSyntax[] Modifiers =
    [
        .. OneOf("case", "lower", "upper"), .. OneOf("first", "lowerfirst", "upperfirst"),
        new("quotewildcard", "quote"), new("quoteregex", "quote", Extension: "regex"),
        Tag("encodeurl", extension: "enotify"), Tag("length"),
    ];

    private static readonly TagSyntax Copy = Tag("copy", extension: "copy");
    private static readonly TagSyntax Flags = Tag("flags", Texts, "imap4flags");
    private static readonly NodeSyntax FlagCommand = new("imap4flags", [], Name, Texts) { Optional = 0 };

    public static readonly Dictionary<string, NodeSyntax> Commands = new()
    {
        // RFC 5228 §3 and §4, with the tags of RFC 3894, 5232, 5490 and 8579.
        ["require"] = new(null, [], Names),
        ["if"] = new(null, []) { Tests = TestCount.One, HasBlock = true },
        ["elsif"] = new(null, []) { Tests = TestCount.One, HasBlock = true },
        ["else"] = new(null, []) { HasBlock = true },
        ["stop"] = new(null, []),
        ["keep"] = new(null, [Flags]),
        ["discard"] = new(null, []),
        ["redirect"] = new(null, [Copy], Text),
        ["fileinto"] = new(
            "fileinto", [Copy, Flags, Tag("create", extension: "mailbox"), Tag("specialuse", Text, "special-use")],
            Text),

        // RFC 5429.
        ["reject"] = new("reject", [], Text),
        ["ereject"] = new("ereject", [], Text),

        // RFC 5229 §4.
        ["set"] = new("variables", Modifiers, Name, Text),

        // RFC 5232 §3.
        ["setflag"] = FlagCommand,
        ["addflag"] = FlagCommand,
        ["removeflag"] = FlagCommand,

        // RFC 5230 §4, RFC 6131 §2.
        ["vacation"] = new("vacation",
            [
                new("days", "interval", Number), new("seconds", "interval", Number, "vacation-seconds"),
                Tag("subject", Text), Tag("from", Text), Tag("addresses", Texts), Tag("mime"), Tag("handle", Text),
            ],
            Text),

        // RFC 6609 §3.
        ["include"] = new("include", [.. OneOf("location", "personal", "global"), Tag("once"), Tag("optional")], Text),
        ["return"] = new("include", []),
        ["global"] = new("include", [], Names),

        // RFC 5293 §4 and §5.
        ["addheader"] = new("editheader", [Tag("last")], Text, Text),
        ["deleteheader"] = new("editheader", [.. Match, Tag("index", Number), Tag("last")], Text, Texts)
        {
            Optional = 1,
        },

        // RFC 5435 §3.
        ["notify"] = new(
            "enotify", [Tag("from", Text), Tag("importance", Text), Tag("options", Texts), Tag("message", Text)], Text),

        // The drafts that became RFC 5232 and RFC 5435, as Dovecot 2.3 runs them.
        ["mark"] = new("imapflags", []),
        ["unmark"] = new("imapflags", []),
        [DraftNotify] = new(
            "notify",
            [
                Tag("method", Name), Tag("id", Text), new("options", "recipients", Texts), Tag("message", Text),
                .. Priority,
            ]),
        ["denotify"] = new(
            "notify",
            [
                new("is", "key", Text), new("contains", "key", Text), new("matches", "key", Text),
                new("regex", "key", Text, "regex"), .. Priority,
            ]),

        // RFC 5703 §3 and §7.
        ["foreverypart"] = new("foreverypart", [Tag("name", Name)]) { HasBlock = true },
        ["break"] = new("foreverypart", [Tag("name", Name)]),
        ["extracttext"] = new("extracttext", [.. Modifiers, new("first", "characters", Number)], Name),

        // RFC 5463 §5.
        ["error"] = new("ihave", [], Text),
    };

    public static readonly Dictionary<string, NodeSyntax> Tests = new()
    {
        // RFC 5228 §5, with the tags of RFC 5703 §4.
        ["true"] = new(null, []),
        ["false"] = new(null, []),
        ["not"] = new(null, []) { Tests = TestCount.One },
        ["allof"] = new(null, []) { Tests = TestCount.List },
        ["anyof"] = new(null, []) { Tests = TestCount.List },
        ["exists"] = new(null, Mime, Texts),
        ["size"] = new(null, OneOf("limit", "over", "under"), Number),
        ["header"] = new(
            null,
            [
                .. Match, .. Index, .. Mime, .. OneOf("piece", "type", "subtype", "contenttype"),
                new("param", "piece", Texts),
            ],
            Texts, Texts),
        ["address"] = new(null, [.. Match, .. Index, .. Mime, .. AddressPart], Texts, Texts),
        ["envelope"] = new("envelope", [.. Match, .. AddressPart], Texts, Texts),

        // RFC 5173 §4.
        ["body"] = new(
            "body", [.. Match, .. OneOf("transform", "raw", "text"), new("content", "transform", Texts)], Texts),

        // RFC 5229 §5.
        ["string"] = new("variables", Match, Texts, Texts),

        // RFC 5260 §4 and §5.
        ["date"] = new(
            "date", [.. Match, .. Index, Tag("zone", Text), new("originalzone", "zone")], Text, Text, Texts),
        ["currentdate"] = new("date", [.. Match, Tag("zone", Text)], Text, Texts),

        // RFC 5232 §4.
        ["hasflag"] = new("imap4flags", Match, Names, Texts) { Optional = 0 },

        // RFC 5490 §3.1, RFC 8579 §3.
        ["mailboxexists"] = new("mailbox", [], Texts),
        ["specialuse_exists"] = new("special-use", [], Text, Texts) { Optional = 0 },

        // RFC 7352 §3.
        ["duplicate"] = new("duplicate",
            [
                Tag("handle", Text), new("header", "id", Text), new("uniqueid", "id", Text), Tag("seconds", Number),
                Tag("last"),
            ]),

        // RFC 5435 §4 and §5.
        ["valid_notify_method"] = new("enotify", [], Texts),
        ["notify_method_capability"] = new("enotify", Match, Text, Text, Texts),

        // RFC 5183 §4, RFC 5463 §4, RFC 5235 §3.2.
        ["environment"] = new("environment", Match, Text, Texts),
        ["ihave"] = new("ihave", [], Names),
        ["spamtest"] = new("spamtest", [.. Match, Tag("percent", extension: "spamtestplus")], Text),
    };

    /// <summary>Two drafts are accepted for old scripts, but are not announced to editors.</summary>
    public static bool IsKnown(string capability) =>
        Capabilities.Contains(capability) || capability is "imapflags" or "notify";

    /// <summary>Whether "ihave" can enable it. It cannot change how strings are read (RFC 5463 §4).</summary>
    public static bool IsOptional(string capability) =>
        IsKnown(capability) && capability is not ("variables" or "encoded-character");

    private static TagSyntax Tag(string name, ArgumentKind value = ArgumentKind.None, string? extension = null) =>
        new(name, name, value, extension);

    private static TagSyntax[] OneOf(string group, params string[] names) =>
        [.. names.Select(name => new TagSyntax(name, group))];
}
