using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Diagnosis;

namespace MailCluster.Admin.Diagnosis.Top;

internal sealed record TopRowView(
    [property: Description("The user's address; null in the list of tenants")] string? User,
    string Tenant,
    long Commands,
    [property: Description("The commands that the server could not do")] long Failed,
    [property: Description("The time that the server took, without waits for the client")] double Seconds);

internal sealed record TopView(
    [property: Description("The counts cover this many whole minutes, and the present one")] int Minutes,
    IReadOnlyList<TopRowView> Users,
    IReadOnlyList<TopRowView> Tenants,
    [property: Description("Running nodes that did not answer. Their counts are missing")]
    IReadOnlyList<string> SilentNodes);

internal sealed record TopQuestion(int Minutes, bool ByCommands)
{
    public const string Kind = "top";
}

internal sealed record TopAnswer(IReadOnlyList<BusyRow> Users, IReadOnlyList<BusyRow> Tenants);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(TopView))]
[JsonSerializable(typeof(TopQuestion))]
[JsonSerializable(typeof(TopAnswer))]
internal sealed partial class TopJson : JsonSerializerContext;
