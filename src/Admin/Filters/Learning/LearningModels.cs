using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Filters.Learning;

internal sealed record LearningView(
    [property: Description("off; learning; or active for one user, one tenant or everybody")] string Classifier,
    [property: Description("The junk messages that the classifier has learned")] long JunkLessons,
    [property: Description("The wanted messages that the classifier has learned")] long WantedLessons,
    [property: Description("The lessons of each kind that the classifier needs")] int MinLessons,
    [property: Description("The lessons that the classifier has not read yet")] long WaitingLessons,
    [property: Description("The lessons that rspamd has not got yet, or null without rspamd")] long? WaitingForRspamd,
    bool KnownCorrespondents,
    [property: Description("Null if the classifier is off")] RescueView? Rescues);

internal sealed record LearningSetting(
    [property: Description("The tenant's users teach the filters, and the classifier judges their mail")] bool Enabled);

internal sealed record TenantLearningView(
    [property: Description("The tenant's users teach the filters, and the classifier judges their mail")] bool Enabled,
    [property: Description("Null if the classifier is off")] RescueView? Rescues);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(LearningView))]
[JsonSerializable(typeof(LearningSetting))]
[JsonSerializable(typeof(TenantLearningView))]
internal sealed partial class LearningJson : JsonSerializerContext;
