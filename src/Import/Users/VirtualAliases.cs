using System.Text;
using System.Text.RegularExpressions;

namespace MailCluster.Import.Users;

/// <summary>
/// Reads Postfix's virtual(5), "address target, target", and aliases(5), "name: target", which cPanel uses too. A line
/// that begins with white space continues the one before.
/// </summary>
internal static partial class VirtualAliases
{
    public static void Read(string text, UserList list)
    {
        var entries = new List<(int Line, StringBuilder Text)>();
        var margin = int.MaxValue;
        foreach (var (index, whole) in TextFile.Lines(text).Index())
        {
            var line = Comment().Replace(whole, "").Trim();
            if (line is "" or ['`', '`', '`', ..])
            {
                continue;
            }

            // The whole file may be indented.
            var indent = whole.Length - whole.AsSpan().TrimStart().Length;
            if (indent <= margin)
            {
                margin = indent;
                entries.Add((index + 1, new(line)));
                continue;
            }

            if (entries[^1].Text[^1] is not (',' or ':') && LikeEntry().IsMatch(line))
            {
                list.Warn(index + 1, $"the line is indented, so it adds targets to line {entries[^1].Line}");
            }

            entries[^1].Text.Append(' ').Append(line);
        }

        if (entries.Count == 0)
        {
            list.Warn(1, "the file has no aliases");
        }

        foreach (var (line, entry) in entries)
        {
            Take(entry.ToString(), line, list);
        }
    }

    private static void Take(string entry, int line, UserList list)
    {
        var key = Key().Match(entry);
        var (name, value, hasColon) = (key.Groups[1].Value, entry[key.Length..], key.Groups[2].Success);
        if (name is "" or ['/' or '!' or '^' or '"', ..] || (name is "if" or "endif" && !hasColon))
        {
            list.Fault(line, "the line does not begin with an address; regular expressions are not supported");
        }
        else if (!hasColon && !name.Contains('@') && name.Contains('.') && !value.Contains('@')
            && (list.HasDomain(name) || DomainMark().IsMatch(value)))
        {
            list.Warn(line, $"skipped, because it only declares the domain {name}");
        }
        else if (name is "*" or ['*', '@', ..] or ['@', ..] && value.StartsWith(":fail:", StringComparison.Ordinal))
        {
            list.Warn(line, "skipped, because mail for unknown addresses is refused by default");
        }
        else if (AddressList.Read(value, line, list) is { } targets)
        {
            if (targets.Count == 0)
            {
                list.Fault(line, $"{name} has no target");
            }
            else
            {
                list.AddAlias(line, name, targets);
            }
        }
    }

    /// <summary>The colon of a directive such as ":include:" is not the one after the name.</summary>
    [GeneratedRegex(@"^([^\s:]*)(?:(:|\s+:(?![a-z]+:))\s*|\s*)")]
    private static partial Regex Key();

    [GeneratedRegex(@"(?:^|\s)#.*")]
    private static partial Regex Comment();

    [GeneratedRegex(@"^[^\s,]+\s+[^\s,]")]
    private static partial Regex LikeEntry();

    /// <summary>virtual(5) ignores the value of a domain's entry; these are the usual ones.</summary>
    [GeneratedRegex("^(?:anything|whatever|domain|virtual|ok|x)$", RegexOptions.IgnoreCase)]
    private static partial Regex DomainMark();
}
