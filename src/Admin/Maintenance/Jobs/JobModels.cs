using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Maintenance.Jobs;

internal sealed record JobView(
    string Name,
    [property: Description("cluster, shard or node")] string Scope,
    [property: Description("Null for a job of the cluster that no answering node has")] string? Node,
    [property: Description("scheduled, running, idle, failing, paused or standby")] string State,
    [property: Description("The longest time between two runs")] double IntervalSeconds,
    [property: Description("When the job last finished a batch")] DateTimeOffset? LastSuccess,
    [property: Description("True if the last success is older than the interval plus 30 minutes")] bool Overdue,
    [property: Description("Why the last batch failed")] string? Error);

internal sealed record JobsView(
    IReadOnlyList<JobView> Items,
    [property: Description("Running nodes that did not answer")] IReadOnlyList<string> SilentNodes);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(JobsView))]
internal sealed partial class JobJson : JsonSerializerContext;
