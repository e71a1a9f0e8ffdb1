using System.Text.Json;
using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

/// <param name="Orders">The logs that any node has, each with the earliest end that a node knows.</param>
/// <param name="Parts">The lines of each node that has the log that was asked for.</param>
internal sealed record ProtocolLogState(
    IReadOnlyList<ProtocolLogOrder> Orders, IReadOnlyList<(string Node, ProtocolLogPart Part)> Parts,
    IReadOnlyList<string> SilentNodes)
{
    public ProtocolLogOrder? Find(string id) => Orders.FirstOrDefault(order => order.Id == id);
}

/// <summary>
/// Asks all nodes about their protocol logs. Nothing is stored, so a node that has started later or missed a question
/// lacks an order. Each question finds such nodes, and sends them the order again.
/// </summary>
internal sealed class ProtocolLogNodes(NodeQuestions nodes, TimeProvider time)
{
    public async Task<ProtocolLogState> AskAsync(ProtocolLogQuestion question, CancellationToken cancellationToken)
    {
        var asked = await SendAsync(question, cancellationToken);
        List<ProtocolLogAnswer> answers = [];
        List<(string Node, ProtocolLogPart Part)> parts = [];
        foreach (var (node, text) in asked.Answers)
        {
            var answer = JsonSerializer.Deserialize(text, ProtocolLogJson.Default.ProtocolLogAnswer)!;
            answers.Add(answer);
            if (answer.Part is { } part)
            {
                parts.Add((node, part));
            }
        }

        var orders = answers.SelectMany(static answer => answer.Orders).OrderBy(static order => order.Ends)
            .DistinctBy(static order => order.Id).OrderBy(static order => order.Started).ToList();
        foreach (var order in orders)
        {
            if (answers.Exists(answer => Lacks(answer, order)))
            {
                await SendAsync(new(order), cancellationToken);
            }
        }

        return new(orders, parts, asked.Silent);
    }

    /// <summary>Returns whether the node should record and does not, or records for too long.</summary>
    private bool Lacks(ProtocolLogAnswer answer, ProtocolLogOrder order)
    {
        var known = answer.Orders.FirstOrDefault(own => own.Id == order.Id);
        return known is null ? order.Ends > time.GetUtcNow() : known.Ends > order.Ends;
    }

    private Task<NodeAnswers> SendAsync(ProtocolLogQuestion question, CancellationToken cancellationToken) =>
        nodes.AskAsync(
            ProtocolLogQuestion.Kind, JsonSerializer.Serialize(question, ProtocolLogJson.Default.ProtocolLogQuestion),
            cancellationToken);
}
