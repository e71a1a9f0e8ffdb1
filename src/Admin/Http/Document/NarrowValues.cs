using System.Text.Json.Nodes;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Remote.Publishing;

namespace MailCluster.Admin.Http.Document;

/// <summary>Describes the values that accept less than their type says, in a way that no enum can express.</summary>
internal static class NarrowValues
{
    public static void Apply(JsonObject document)
    {
        document.Parameter("listUsageDays", "from")["schema"]!["format"] = "date";
        document.Parameter("listUsageDays", "to")["schema"]!["format"] = "date";

        var groups = string.Join(", ", RecordGroup.All);
        document.Parameter("previewPublishing", "replace")["description"] =
            $"Also changes these records, whoever wrote them. A comma-separated list of any of {groups}";

        var refused = SendingSetting.All.Except(PlanText.Settings).Select(static setting => setting.Name);
        document.Schemas()[nameof(PlanDefinition)]!["properties"]!["sending"]!["description"] =
            $"The pools and limits that a tenant can have. A plan refuses the fields {string.Join(", ", refused)}";
    }
}
