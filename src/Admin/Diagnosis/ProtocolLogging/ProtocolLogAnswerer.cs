using System.Text.Json;
using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

/// <summary>Starts, ends, lists and reads the protocol logs of this node.</summary>
internal sealed class ProtocolLogAnswerer(ProtocolLogs logs) : INodeAnswerer
{
    public string Answer(string argument)
    {
        var question = JsonSerializer.Deserialize(argument, ProtocolLogJson.Default.ProtocolLogQuestion)!;
        if (question.Order is { } order)
        {
            logs.Apply(order);
        }

        var all = logs.List();
        ProtocolLogPart? part = null;
        if (Array.Find(all, log => log.Order.Id == question.Read) is { } wanted)
        {
            var position = ProtocolCursor.Parse(question.After)?.Find(wanted.Instance) ?? 0;
            part = new(wanted.Instance, wanted.Since, wanted.Read(position));
        }

        var answer = new ProtocolLogAnswer([.. all.Select(static log => log.Order)], part);
        return JsonSerializer.Serialize(answer, ProtocolLogJson.Default.ProtocolLogAnswer);
    }
}
