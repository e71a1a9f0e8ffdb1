using System.Globalization;
using System.Text;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve.Running;

/// <summary>The variables that one script sees (RFC 5229), in raw text.</summary>
/// <param name="globals">The variables that it shares with the scripts that it includes (RFC 6609 §3.4).</param>
internal sealed class SieveVariables(bool areEnabled, Dictionary<string, string> globals, WorkBudget work)
{
    private Dictionary<string, string>? _own;
    private HashSet<string>? _declaredGlobal;
    private string[] _matches = [];

    public bool AreEnabled => areEnabled;

    public WorkBudget Work => work;

    public string Expand(SieveString text)
    {
        if (text.IsConstant)
        {
            return text.Text;
        }

        var expanded = new StringBuilder();
        foreach (var (before, name, index) in text.References)
        {
            expanded.Append(before).Append(index < 0 ? Get(name) : index < _matches.Length ? _matches[index] : "");
            if (expanded.Length > SieveLimits.ScriptBytes)
            {
                throw new SieveException($"A string grows beyond {SieveLimits.ScriptBytes / 1024} KiB.");
            }
        }

        // The factor keeps the memory of all expanded strings far below the budget.
        work.Spend(32L * (expanded.Length + text.Text.Length));
        return expanded.Append(text.After).ToString();
    }

    public List<string> Expand(SieveArgument argument)
    {
        var strings = new List<string>(argument.Strings.Length);
        foreach (var text in argument.Strings)
        {
            strings.Add(Expand(text));
        }

        return strings;
    }

    /// <summary>Returns the string after a tag, or null if the node has no tag of this group.</summary>
    public string? Expand(SieveNode node, string group) =>
        node.Tag(group)?.Value is { IsMissing: false } value ? Expand(value.First) : null;

    public string Get(string name) => ScopeOf(ref name).GetValueOrDefault(name, "");

    public void Set(string name, string value)
    {
        var scope = ScopeOf(ref name);
        scope[name] = RawText.Truncate(value, SieveLimits.VariableBytes);
        if (scope.Count > SieveLimits.Variables)
        {
            throw new SieveException($"The script sets more than {SieveLimits.Variables} variables.");
        }
    }

    /// <summary>Runs "set" or "extracttext", whose modifiers apply in the order of RFC 5229 §4.1.</summary>
    public void Set(SieveNode command, string value)
    {
        work.Spend(8L * value.Length * command.Tags.Length);
        foreach (var group in (ReadOnlySpan<string>)["case", "first", "quote", "encodeurl", "length"])
        {
            value = Modify(command.Tag(group)?.Name, value);
        }

        Set(command.Arguments[0].First.Text, value);
    }

    public void DeclareGlobal(string name)
    {
        name = RawText.Lower(name);
        if (_own?.ContainsKey(name) == true)
        {
            throw new SieveException($"The variable \"{name}\" was set before it was declared global.");
        }

        (_declaredGlobal ??= []).Add(name);
    }

    /// <param name="matches">Empty if the test does not set match variables.</param>
    public void SetMatches(string[] matches)
    {
        if (matches.Length > 0)
        {
            _matches = Array.ConvertAll(matches, static part => RawText.Truncate(part, SieveLimits.VariableBytes));
        }
    }

    private Dictionary<string, string> ScopeOf(ref string name)
    {
        name = RawText.Lower(name);
        if (name.StartsWith(SieveString.GlobalPrefix, StringComparison.Ordinal))
        {
            name = name[SieveString.GlobalPrefix.Length..];
            return globals;
        }

        return _declaredGlobal?.Contains(name) == true ? globals : _own ??= [];
    }

    private static string Modify(string? modifier, string value) => modifier switch
    {
        "lower" => RawText.Lower(value),
        "upper" => RawText.Upper(value),
        "lowerfirst" when value.Length > 0 => RawText.Lower(value[..1]) + value[1..],
        "upperfirst" when value.Length > 0 => RawText.Upper(value[..1]) + value[1..],
        "quotewildcard" => Escape(value, @"*?\"),
        "quoteregex" => Escape(value, @"*?\.+^$|()[]{}"),
        "encodeurl" => Uri.EscapeDataString(RawText.ToText(value)),
        "length" => value.Count(static octet => !RawText.IsContinuation(octet)).ToString(CultureInfo.InvariantCulture),
        _ => value,
    };

    private static string Escape(string value, string specials)
    {
        var escaped = new StringBuilder(value.Length);
        foreach (var octet in value)
        {
            escaped.Append(specials.Contains(octet) ? "\\" : "").Append(octet);
        }

        return escaped.ToString();
    }
}
