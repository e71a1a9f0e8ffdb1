using MailCluster.Jmap.Core;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Records;

/// <summary>All objects of one type in an account, with their state.</summary>
/// <param name="Row">Each line of its changes has the state before the change, an id, and the kind of change.</param>
internal sealed record Snapshot(JournalRow Row, JsonObject[] Objects)
{
    public const string Created = "c";
    public const string Updated = "u";
    public const string Destroyed = "d";

    /// <summary>Only the property "used" was updated.</summary>
    public const string Used = "q";

    public string State => Row.State;

    public static string[][] Split(string lines) =>
        Array.ConvertAll(lines.Split('\n', StringSplitOptions.RemoveEmptyEntries), static line => line.Split(' '));

    public JsonObject? Find(string? id) => Array.Find(Objects, one => one["id"].AsText() == id);

    /// <summary>Returns the ids by kind of change, and the state after them. Null for an unknown state.</summary>
    public (ILookup<string, string> Ids, string State)? ChangesSince(string state, int idsMax = int.MaxValue)
    {
        var lines = Split(Row.Changes).SkipWhile(line => line[0] != state).ToList();
        if (lines.Count == 0 && state != State)
        {
            return null;
        }

        var (kinds, reached) = (new Dictionary<string, string>(), State);
        foreach (var line in lines.Where(static line => line.Length == 3))
        {
            var earlier = kinds.GetValueOrDefault(line[1]);
            if (earlier is null && kinds.Count == idsMax)
            {
                reached = line[0];
                break;
            }

            if ((earlier, line[2]) is (Created, Destroyed))
            {
                kinds.Remove(line[1]);
                continue;
            }

            kinds[line[1]] = (earlier, line[2]) switch
            {
                (null or Used, _) or (_, Destroyed) => line[2],
                (Created, _) => Created,
                _ => Updated,
            };
        }

        return (kinds.ToLookup(static pair => pair.Value, static pair => pair.Key), reached);
    }
}
