using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Translations;

namespace MailCluster.Admin.Filters.Sieve;

/// <param name="Field">A value of <see cref="FilterRule.Fields"/>.</param>
/// <param name="Test">A value of <see cref="FilterRule.Tests"/>.</param>
internal sealed record FilterCondition(string Field, string Test, string Value);

/// <param name="Kind">A value of <see cref="FilterRule.Actions"/>.</param>
/// <param name="Target">The folder, the address or the reason that the action needs.</param>
internal sealed record FilterAction(string Kind, string Target)
{
    [JsonIgnore]
    public bool Sends => Kind is "copy" or "redirect";
}

/// <summary>A rule of the console's editor. The script keeps it as JSON in a comment, above its Sieve.</summary>
/// <param name="Conditions">If there are none, the rule applies to every message.</param>
/// <param name="Action">The kind of the first action.</param>
/// <param name="Target">The target of the first action.</param>
internal sealed record FilterRule(
    string Name, FilterCondition[] Conditions, bool MatchesAny, string Action, string Target, bool MarksRead,
    bool Flags, bool Stops)
{
    /// <summary>A form has at most 1,024 fields, and each condition and action takes three.</summary>
    public const int ConditionsMax = 250;

    public static readonly (string Value, string Text)[] Fields =
    [
        ("from", "Sender"), ("to", "To or Cc"), ("subject", "Subject"), ("list-id", "Mailing list (List-Id)"),
        ("body", "Text of the message"),
    ];

    public static readonly (string Value, string Text)[] Tests =
        [("contains", "contains"), ("lacks", "does not contain"), ("is", "is"), ("differs", "is not")];

    public static readonly (string Value, string Text)[] Actions =
    [
        ("file", "Move to a folder"), ("keep", "Keep in the inbox"), ("copy", "Send a copy to an address"),
        ("redirect", "Redirect to an address"), ("reject", "Reject with a reason"), ("discard", "Delete silently"),
    ];

    private const string Comment = "# rule: ";
    private const int TextLengthMax = 500;

    /// <summary>The actions after the first. A rule without them is stored as version 0.6.0 stored it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public FilterAction[]? More { get; init; }

    [JsonIgnore]
    public FilterAction[] AllActions => [new(Action, Target), .. More ?? []];

    /// <summary>Returns the whole script for the rules.</summary>
    public static string Write(IEnumerable<FilterRule> rules) =>
        "require [\"body\", \"copy\", \"fileinto\", \"imap4flags\", \"mailbox\", \"reject\"];\r\n"
        + string.Concat(rules.Select(static rule => rule.ToSieve()));

    /// <summary>Returns the rules of a script that <see cref="Write"/> made, or null for any other.</summary>
    public static List<FilterRule>? Read(string script)
    {
        try
        {
            List<FilterRule?> rules =
            [
                .. script.Split("\r\n").Where(static line => line.StartsWith(Comment, StringComparison.Ordinal))
                    .Select(static line => JsonSerializer.Deserialize(
                        line[Comment.Length..], SieveJson.Default.FilterRule)),
            ];
            return rules.TrueForAll(static rule => rule is { Name: not null, Target: not null, Conditions: not null }
                && rule.Conditions.All(static each => each?.Value is not null)
                && rule.AllActions.All(static each => each?.Target is not null) && rule.Check() is null)
                ? [.. rules.OfType<FilterRule>()] : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Says what is wrong with the action's target. Returns null if it is valid.</summary>
    public static string? FaultOf(FilterAction action) => action switch
    {
        { Kind: "file" } when !FolderName.IsValid(action.Target) => "Enter the name of a folder, such as Lists/News.",
        { Sends: true } when !MailAddressText.TrySplit(action.Target, out _, out _, out _) => "Enter a mail address.",
        { Kind: "reject", Target: "" } => "Enter the reason that the sender will see.",
        _ => IsLine(action.Target) ? null : "Use one short line.",
    };

    /// <param name="actions">At least one.</param>
    public FilterRule WithActions(FilterAction[] actions) =>
        this with { Action = actions[0].Kind, Target = actions[0].Target, More = actions is [_] ? null : actions[1..] };

    /// <param name="map">Gets an address, or "@" and a domain. It returns the new one, or null to keep it.</param>
    public FilterRule Readdress(Func<string, string?> map)
    {
        return WithActions(Array.ConvertAll(
            AllActions, each => each.Sends ? each with { Target = map(each.Target) ?? each.Target } : each)) with
        {
            Conditions = Array.ConvertAll(
                Conditions, each => each.Field is "from" or "to" ? each with { Value = Follow(each.Value) } : each),
        };

        string Follow(string value) => value.Split('<', '>') is [var name, var bare, ""] ? $"{name}<{Follow(bare)}>"
            : value.Contains('@') ? map(value) ?? value
            : value.Contains('.') && !value.Contains(' ') && map($"@{value}") is ['@', .. var domain] ? domain
            : value;
    }

    public Refusal? Check()
    {
        if (Name.Length is 0 or > 100 || Name.Any(char.IsControl))
        {
            return Refusal.Invalid("The name", "Use 1 to 100 characters on one line.");
        }

        var actions = AllActions;
        if (Conditions.Length > ConditionsMax || actions.Length > SieveLimits.Actions
            || actions.Count(static each => each.Sends) > SieveLimits.Redirects)
        {
            return Refusal.Invalid(
                "The rule",
                $"Use at most {ConditionsMax} conditions and {SieveLimits.Actions} actions, and send to at most "
                + $"{SieveLimits.Redirects} addresses.");
        }

        // RFC 5429 §2.4 forbids rejecting a delivered message. Discarding one has no effect (RFC 5228 §4.4).
        if (actions.Length > 1 && actions.Any(each => each.Kind == "reject"
            || (each.Kind == "discard" && actions.Any(static other => other.Kind is "file" or "keep"))))
        {
            return Refusal.Invalid(
                "The rule", "A rejected message can have no other action, and a deleted one cannot be kept or moved.");
        }

        if (actions.Any(static each => TextOf(Actions, each.Kind) is null) || Conditions.Any(static each =>
            !IsLine(each.Value) || TextOf(Fields, each.Field) is null || TextOf(Tests, each.Test) is null))
        {
            return Refusal.Invalid(
                "The rule",
                string.Create(CultureInfo.InvariantCulture, $"Use at most {TextLengthMax} characters on one line."));
        }

        // The form ignores a condition without text, so such a rule is more likely a slip than a wish to lose all mail.
        if (Conditions.Length == 0 && actions.All(static each => each.Kind is "discard" or "reject"))
        {
            return Refusal.Invalid("The rule", "Enter the text of a condition. Without one, no mail would be kept.");
        }

        var fault = actions.Select(FaultOf).FirstOrDefault(static each => each is not null);
        return fault is null ? null : Refusal.Invalid("The target", fault);
    }

    public string DescribeConditions(Language language) => Conditions.Length == 0 ? language.Text("Every message")
        : string.Join(
            $" {(MatchesAny ? language.Text("or") : language.Text("and"))} ",
            Conditions.Select(each => language.Text(
                "{part} {comparison} “{text}”", language.Text(TextOf(Fields, each.Field)!),
                language.Text(TextOf(Tests, each.Test)!), each.Value)));

    public string DescribeActions(Language language) => (MarksRead ? language.Text("Mark as read") + ". " : "")
        + (Flags ? language.Text("Flag.") + " " : "")
        + string.Join(' ', AllActions.Select(each => each.Kind switch
        {
            "file" => language.Text("Move to {folder}.", each.Target),
            "copy" => language.Text("Send a copy to {address}.", each.Target),
            "redirect" => language.Text("Redirect to {address}.", each.Target),
            "reject" => language.Text("Reject: {text}", each.Target),
            _ => $"{language.Text(TextOf(Actions, each.Kind)!)}.",
        }));

    private static string? TextOf((string Value, string Text)[] options, string value) =>
        options.FirstOrDefault(option => option.Value == value).Text;

    private static bool IsLine(string text) => text.Length <= TextLengthMax && !text.Any(char.IsControl);

    /// <summary>
    /// RFC 5228 §2.4.2. The script requires neither variables nor encoded characters, so "$" is text.
    /// </summary>
    private static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static string TestOf(FilterCondition condition)
    {
        var isExact = condition.Test is "is" or "differs";
        var match = isExact ? ":is" : ":contains";

        // A whole list is its identifier, which stands in angle brackets after an optional name (RFC 2919 §3).
        if (isExact && condition.Field == "list-id" && !condition.Value.Contains('<', StringComparison.Ordinal))
        {
            return $"{(condition.Test == "differs" ? "not " : "")}anyof (header :is \"list-id\" "
                + $"{Quote(condition.Value)}, header :contains \"list-id\" {Quote($"<{condition.Value}>")})";
        }

        // A part of a sender may be in the name, but a whole sender is an address.
        var test = condition.Field switch
        {
            "body" => $"body :text {match}",
            "from" => $"{(isExact ? "address" : "header")} {match} \"from\"",
            "to" => $"{(isExact ? "address" : "header")} {match} [\"to\", \"cc\"]",
            var name => $"header {match} {Quote(name)}",
        };

        // Mail programs copy an address as "Name <address>".
        var value = isExact && condition.Field is "from" or "to" && condition.Value.Split('<', '>') is [_, var bare, ""]
            ? bare : condition.Value;
        return $"{(condition.Test is "lacks" or "differs" ? "not " : "")}{test} {Quote(value)}";
    }

    private string ToSieve()
    {
        var test = Conditions switch
        {
            [] => "true",
            [var only] => TestOf(only),
            _ => $"{(MatchesAny ? "anyof" : "allof")} ({string.Join(", ", Conditions.Select(TestOf))})",
        };
        var actions = AllActions.Select(static each => each.Kind switch
        {
            "file" => $"fileinto :create {Quote(each.Target)}",
            "copy" => $"redirect :copy {Quote(each.Target)}",
            "redirect" or "reject" => $"{each.Kind} {Quote(each.Target)}",
            _ => each.Kind,
        });
        return new StringBuilder("\r\n").Append(Comment)
            .Append(JsonSerializer.Serialize(this, SieveJson.Default.FilterRule))
            .Append("\r\nif ").Append(test).Append(" {\r\n")
            .Append(MarksRead ? "    addflag \"\\\\Seen\";\r\n" : "")
            .Append(Flags ? "    addflag \"\\\\Flagged\";\r\n" : "")
            .Append("    ").AppendJoin(";\r\n    ", actions).Append(";\r\n")
            .Append(Stops || Action == "reject" ? "    stop;\r\n" : "").Append("}\r\n").ToString();
    }
}
