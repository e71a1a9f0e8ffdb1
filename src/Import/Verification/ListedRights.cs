using System.Text.RegularExpressions;
using MailCluster.Shared.Sharing;

namespace MailCluster.Import.Verification;

/// <summary>One entry of a source's access control list, read without the importer's parser.</summary>
/// <param name="Name">A login, a group with its mark, "anyone" or "owner".</param>
/// <param name="Rank">In Dovecot, an entry replaces those of a lower rank.</param>
internal sealed partial record ListedRights(string Name, bool IsUser, int Rank, bool Denies, AccessRights Rights)
{
    private static readonly string[] s_ranks = ["anyone", "authenticated", "group", "owner", "user", "group-override"];

    private static readonly Dictionary<string, string> s_letters = new()
    {
        ["lookup"] = "l", ["read"] = "r", ["write"] = "w", ["write-seen"] = "s", ["write-deleted"] = "t",
        ["insert"] = "i", ["post"] = "p", ["expunge"] = "e", ["create"] = "k", ["delete"] = "x", ["admin"] = "a",
    };

    public bool IsOwner => !IsUser && Name == "owner";

    /// <summary>Reads a trimmed line of dovecot-acl. Returns null if it is invalid.</summary>
    public static ListedRights? OfLine(string line)
    {
        var first = FirstWord().Match(line);
        var identifier = string.Concat(first.Groups["text"].Captures.Select(static each => each.Value));
        var parts = line[first.Length..].Split(':', 2, StringSplitOptions.TrimEntries);
        var words = parts.ElementAtOrDefault(1)?.Split([' ', '\t', ','], StringSplitOptions.RemoveEmptyEntries) ?? [];
        var letters = parts[0] + string.Concat(words.Select(static word => s_letters.GetValueOrDefault(word, "?")));
        if (!letters.All(IsRight))
        {
            return null;
        }

        return Create(identifier.TrimStart('-'), identifier.StartsWith('-'), letters);
    }

    /// <summary>Reads an entry of GETACL. Dovecot marks those of its global file with "#".</summary>
    public static ListedRights OfImap(string identifier, string letters)
    {
        var name = identifier.TrimStart('-', '#');
        var marks = identifier[..^name.Length];
        var asInFile = name switch
        {
            "anyone" or "anonymous" or "authenticated" or "owner" => name,
            ['$', .. var rest] => $"group={rest}",
            ['!', '$', .. var rest] => $"group-override={rest}",
            _ when name.Split(':', 2) is ["group", var rest] => $"group={rest}",
            _ => $"user={name}",
        };

        // "c" and "d" only summarize the newer rights, if the server has those (RFC 4314 §2.1.1).
        var hasNewer = letters.Any(static letter => letter is 'k' or 'x' or 't' or 'e');
        var known = letters.Where(letter => IsRight(letter) || (!hasNewer && letter is 'c' or 'd'));
        var entry = Create(asInFile, marks.Contains('-', StringComparison.Ordinal), string.Concat(known))!;
        var isGlobal = marks.Contains('#', StringComparison.Ordinal);
        return isGlobal ? entry with { Rank = entry.Rank + s_ranks.Length } : entry;
    }

    /// <summary>Returns the rights that this entry may take from somebody to whom the grant applies.</summary>
    public AccessRights MayTakeFrom(ListedRights grant)
    {
        if (IsUser && grant.IsUser && Name != grant.Name)
        {
            return AccessRights.None;
        }

        if (Denies)
        {
            return Rights;
        }

        return Rank > grant.Rank ? ~Rights : AccessRights.None;
    }

    private static bool IsRight(char letter) => s_letters.ContainsValue(letter.ToString());

    private static ListedRights? Create(string identifier, bool denies, string letters)
    {
        var parts = (identifier == "anonymous" ? "anyone" : identifier).Split('=', 2);
        var name = parts switch
        {
            ["user", var login] => login,
            ["group" or "group-override", var rest] => Grantee.GroupMark + rest,
            ["anyone" or "authenticated"] => Grantee.Anyone,
            ["owner"] => "owner",
            _ => null,
        };
        return name is not null && RightsText.TryParse(letters, out var rights)
            ? new(name, parts[0] == "user", Array.IndexOf(s_ranks, parts[0]), denies, rights) : null;
    }

    [GeneratedRegex("""^(?:"(?:\\(?<text>.)|(?<text>[^"\\]))*"|(?<text>\S+))""")]
    private static partial Regex FirstWord();
}
