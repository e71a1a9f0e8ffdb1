using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains.DomainSetups;

internal sealed record SetupStepView(
    [property: Description(SetupSteps.Forms)] string Name,
    [property: Description(StepState.Forms)] string State);

internal sealed record DomainSetupView(
    string Domain,
    string Tenant,
    [property: Description("The step that comes next, or \"finished\"")] string Step,
    [property: Description("All steps, in their order")] IReadOnlyList<SetupStepView> Steps)
{
    [Description("Only while the domain waits for its proof")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DomainClaimView? Pending { get; init; }

    [Description("The domain's users, without its postmaster")]
    public long Users { get; init; }

    [Description("The messages in the domain's mailboxes")]
    public long Messages { get; init; }

    [Description("The names of this host, at which an MX record or a filter must point")]
    public IReadOnlyList<string> MailHosts { get; init; } = [];

    [Description("True if the domain's MX records lead to this host itself")]
    public bool MxLeadsHere { get; init; }

    [Description("The result of the DNS check. Empty if the domain is pending, or if DNS did not answer in time")]
    public IReadOnlyList<DomainRecordView> Records { get; init; } = [];
}

internal sealed record StuckDomainView(
    string Domain,
    string Tenant,
    [property: Description(SetupSteps.Forms)] string Step,
    [property: Description("When the domain was ordered or, after the proof, when it became active")]
    DateTimeOffset Added);

internal sealed record OldMailRequest([property: Description(StepState.Forms)] string State);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(DomainSetupView))]
[JsonSerializable(typeof(OldMailRequest))]
[JsonSerializable(typeof(Page<StuckDomainView>))]
internal sealed partial class SetupJson : JsonSerializerContext;
