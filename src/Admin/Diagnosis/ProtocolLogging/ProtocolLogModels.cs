using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Diagnosis;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

internal sealed record NewProtocolLog(
    [property: Description("The address of a user. Give either this or client")] string? User = null,
    [property: Description("The IP address of a client")] string? Client = null,
    [property: Description("How long to record, such as 30m or 2h; at most 24h. Default: 15m")] string? For = null);

internal sealed record ProtocolLogView(
    string Id, string? User, string? Client, DateTimeOffset Started, DateTimeOffset Ends, bool Running);

internal sealed record ProtocolLogsView(IReadOnlyList<ProtocolLogView> Items);

internal sealed record ProtocolLineView(
    DateTimeOffset Time,
    [property: Description("The node's name and a number, as in the log and in listSessions")] string Session,
    [property: Description("client, server or note")] string Kind,
    string Text);

internal sealed record ProtocolLinesView(
    ProtocolLogView Log,
    [property: Description("The oldest first; at most 1000 of each node")] IReadOnlyList<ProtocolLineView> Lines,
    [property: Description("Pass it as \"after\" to read the following lines")] string Next,
    [property: Description("True if further lines are there already")] bool HasMore,
    [property: Description("The number of unread lines that were dropped because the log was full")] long Dropped,
    [property: Description("Running nodes that did not answer. Their lines are missing")]
    IReadOnlyList<string> SilentNodes);

/// <param name="Order">Starts or ends a log. Null if the node only has to report.</param>
/// <param name="Read">The id of the log whose lines are wanted, or null.</param>
/// <param name="After">A <see cref="ProtocolCursor"/>.</param>
internal sealed record ProtocolLogQuestion(ProtocolLogOrder? Order = null, string? Read = null, string After = "")
{
    public const string Kind = "protocol-log";
}

/// <param name="Orders">All logs that the node has.</param>
/// <param name="Part">Null unless lines were asked for, and the node has that log.</param>
internal sealed record ProtocolLogAnswer(IReadOnlyList<ProtocolLogOrder> Orders, ProtocolLogPart? Part);

/// <summary>The lines of one node. See <see cref="ProtocolLog"/> for the instance and the time.</summary>
internal sealed record ProtocolLogPart(string Instance, DateTimeOffset Since, ProtocolPage Page);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewProtocolLog))]
[JsonSerializable(typeof(ProtocolLogsView))]
[JsonSerializable(typeof(ProtocolLinesView))]
[JsonSerializable(typeof(ProtocolLogQuestion))]
[JsonSerializable(typeof(ProtocolLogAnswer))]
internal sealed partial class ProtocolLogJson : JsonSerializerContext;
