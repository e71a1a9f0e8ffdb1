namespace MailCluster.Actors.Profiles;

/// <summary>Reads rows of settings that a query has joined into one field, with "name=value" in each line.</summary>
internal static class SettingLines
{
    public static Dictionary<string, string> Parse(string lines)
    {
        Dictionary<string, string> values = [];
        foreach (var line in lines.Split('\n'))
        {
            if (line.Split('=', 2) is [var name, var value])
            {
                values[name] = value;
            }
        }

        return values;
    }
}
