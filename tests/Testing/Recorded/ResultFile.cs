using System.Globalization;

namespace MailCluster.Testing.Recorded;

/// <summary>Reads and writes the results of a script, by its parts.</summary>
public static class ResultFile
{
    public static Dictionary<string, List<CallResult>> Read(string path)
    {
        Dictionary<string, List<CallResult>> parts = [];
        List<CallResult> part = [];
        List<string> output = [];
        var call = "";
        foreach (var line in File.Exists(path) ? File.ReadLines(path) : [])
        {
            switch (line)
            {
                case ['#', '#', ' ', .. var name]:
                    part = [];
                    parts.Add(name, part);
                    break;
                case ['=', ' ', .. var status]:
                    output = [];
                    part.Add(new(call, int.Parse(status, CultureInfo.InvariantCulture), output));
                    break;
                case ['|', ' ', .. var text]:
                    output.Add(text);
                    break;
                default:
                    call = line;
                    break;
            }
        }

        return parts;
    }

    public static IEnumerable<string> Format(string part, IEnumerable<CallResult> results)
    {
        yield return "";
        yield return CallScript.Heading + part;
        foreach (var result in results)
        {
            yield return result.Call;
            yield return $"= {result.Status}";
            foreach (var line in result.Output)
            {
                yield return $"| {line}";
            }
        }
    }
}
