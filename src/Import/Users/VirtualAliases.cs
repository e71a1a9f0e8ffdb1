namespace MailCluster.Frontend.Import.Users;

/// <summary>
/// Postfix's virtual(5): "address target, target"; a line that begins with white space continues the one before.
/// aliases(5), "name: target", is read as well.
/// </summary>
internal static class VirtualAliases
{
    public static void Read(string text, UserList list)
    {
        var number = 0;
        var (begun, at) = ("", 0);
        foreach (var whole in text.Split('\n'))
        {
            number++;
            var line = whole.TrimEnd('\r', ' ', '\t');
            if (line.Length == 0 || line.TrimStart().StartsWith('#'))
            {
                continue;
            }

            if (char.IsWhiteSpace(line[0]))
            {
                begun += line;
                continue;
            }

            Take(begun, at, list);
            (begun, at) = (line, number);
        }

        Take(begun, at, list);
    }

    private static void Take(string line, int number, UserList list)
    {
        if (line.Length == 0)
        {
            return;
        }

        var end = line.AsSpan().IndexOfAny(" \t");
        var name = (end < 0 ? line : line[..end]).TrimEnd(':');
        var targets = end < 0 ? [] : UserList.Split(line[end..]).ToList();
        if (targets.Count == 0)
        {
            list.Fault(number, $"{name} has no target");
        }
        else if (targets.Find(target => target[0] is '|' or '/' or '"') is { } other)
        {
            list.Fault(number, $"{other} is no address; programs and files as targets are not taken");
        }
        else
        {
            list.AddAlias(number, name, targets);
        }
    }
}
