using System.Text.Json;
using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Diagnosis.Top;

/// <summary>Lists the busiest users and tenants of this node.</summary>
internal sealed class TopAnswerer(BusyUsers busy) : INodeAnswerer
{
    /// <summary>More than anybody can ask for, because a user may be busy only in the sum of all nodes.</summary>
    private const int RowsMax = 500;

    public string Answer(string argument)
    {
        var question = JsonSerializer.Deserialize(argument, TopJson.Default.TopQuestion)!;
        var (users, tenants) = busy.List(question.Minutes);
        var answer = new TopAnswer(
            BusyRow.Rank(users, question.ByCommands, RowsMax), BusyRow.Rank(tenants, question.ByCommands, RowsMax));
        return JsonSerializer.Serialize(answer, TopJson.Default.TopAnswer);
    }
}
