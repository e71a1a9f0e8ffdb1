using System.Globalization;
using System.Text;
using System.Text.Json;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Sieve;

/// <param name="Field">A value of <see cref="FilterRule.Fields"/>.</param>
/// <param name="Test">A value of <see cref="FilterRule.Tests"/>.</param>
internal sealed record FilterCondition(string Field, string Test, string Value);

/// <summary>A rule of the console's editor. The script keeps it as JSON in a comment, above its Sieve.</summary>
/// <param name="Conditions">If there are none, the rule applies to every message.</param>
/// <param name="Action">A value of <see cref="Actions"/>.</param>
/// <param name="Target">The folder, the address or the reason that the action needs.</param>
internal sealed record FilterRule(
    string Name, FilterCondition[] Conditions, bool MatchesAny, string Action, string Target, bool MarksRead,
    bool Flags, bool Stops)
{
    public const int ConditionsMax = 3;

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
                && rule.Conditions.All(static each => each?.Value is not null) && rule.Check() is null)
                ? [.. rules.OfType<FilterRule>()] : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public Refusal? Check()
    {
        if (Name.Length is 0 or > 100 || Name.Any(char.IsControl))
        {
            return Refusal.Invalid("The name", "Use 1 to 100 characters on one line.");
        }

        if (Conditions.Length > ConditionsMax || TextOf(Actions, Action) is null || Conditions.Any(static each =>
            !IsLine(each.Value) || TextOf(Fields, each.Field) is null || TextOf(Tests, each.Test) is null))
        {
            return Refusal.Invalid(
                "The rule",
                string.Create(CultureInfo.InvariantCulture, $"Use at most {TextLengthMax} characters on one line."));
        }

        // The form ignores a condition without text, so such a rule is more likely a slip than a wish to lose all mail.
        if (Conditions.Length == 0 && Action is "discard" or "reject")
        {
            return Refusal.Invalid("The rule", "Enter the text of a condition. Without one, no mail would be kept.");
        }

        var fault = Action switch
        {
            "file" when !FolderName.IsValid(Target) => "Enter the name of a folder, such as Lists/News.",
            "copy" or "redirect" when !MailAddressText.TrySplit(Target, out _, out _, out _) => "Enter a mail address.",
            "reject" when Target.Length == 0 => "Enter the reason that the sender will see.",
            _ => IsLine(Target) ? null : "Use one short line.",
        };
        return fault is null ? null : Refusal.Invalid("The target", fault);
    }

    public string DescribeConditions() => Conditions.Length == 0 ? "Every message" : string.Join(
        MatchesAny ? " or " : " and ",
        Conditions.Select(static each => $"{TextOf(Fields, each.Field)} {TextOf(Tests, each.Test)} “{each.Value}”"));

    public string DescribeActions() => (MarksRead ? "Mark as read. " : "") + (Flags ? "Flag. " : "") + Action switch
    {
        "file" => $"Move to {Target}.",
        "copy" => $"Send a copy to {Target}.",
        "redirect" => $"Redirect to {Target}.",
        "reject" => $"Reject: {Target}",
        _ => $"{TextOf(Actions, Action)}.",
    };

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
        var action = Action switch
        {
            "file" => $"fileinto :create {Quote(Target)}",
            "copy" => $"redirect :copy {Quote(Target)}",
            "redirect" or "reject" => $"{Action} {Quote(Target)}",
            _ => Action,
        };
        return new StringBuilder("\r\n").Append(Comment)
            .Append(JsonSerializer.Serialize(this, SieveJson.Default.FilterRule))
            .Append("\r\nif ").Append(test).Append(" {\r\n")
            .Append(MarksRead ? "    addflag \"\\\\Seen\";\r\n" : "")
            .Append(Flags ? "    addflag \"\\\\Flagged\";\r\n" : "")
            .Append("    ").Append(action).Append(";\r\n")
            .Append(Stops || Action == "reject" ? "    stop;\r\n" : "").Append("}\r\n").ToString();
    }
}
