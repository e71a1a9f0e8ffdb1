using System.Text.RegularExpressions;

namespace MailCluster.Import.Users;

/// <summary>Reads a list that was typed or pasted: on each line an address, with the name before or after it.</summary>
internal static partial class TypedUsers
{
    public static void Read(string text, UserList list)
    {
        foreach (var (index, line) in TextFile.Lines(text).Index().Where(static one => one.Item.Trim().Length > 0))
        {
            var words = Word().Matches(line);
            if (words.Where(word => words.Count == 1 || word.Value.Contains('@')).ToArray() is not [var address])
            {
                list.Fault(index + 1, "write exactly one address on each line, such as Ann Lee <ann@example.com>");
                continue;
            }

            var (before, after) = (NameIn(line[..address.Index]), NameIn(line[(address.Index + address.Length)..]));
            if (before.Length > 0 && after.Length > 0)
            {
                // A further column might be a password, which must not become part of the name.
                list.Fault(index + 1, "write only the name and the address; import a file for further columns");
                continue;
            }

            list.AddUser(index + 1, address.Value, null, fullName: before + after);
        }
    }

    private static string NameIn(string text)
    {
        var name = text.Trim().Trim(' ', '\t', ',', ';', '<', '>');
        return name is ['"', ..] ? name.Trim('"', ',', ';', ' ') : name is ['(', .. var inner, ')'] ? inner : name;
    }

    [GeneratedRegex("""[^\s,;<>"()]+""")]
    private static partial Regex Word();
}
