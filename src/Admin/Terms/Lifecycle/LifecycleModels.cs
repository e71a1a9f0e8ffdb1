using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Terms.Lifecycle;

internal sealed record NewLock(
    [property: Description("Shown in the console after a login. One line of up to 1000 characters")]
    string? Message = null);

internal sealed record LockView(bool Locked, [property: Description("Null without a lock")] string? Message);

internal sealed record TerminationView(
    bool Terminated,
    [property: Description("Null if the tenant is not terminated, or is being erased")]
    DateTimeOffset? RestorableUntil);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewLock))]
[JsonSerializable(typeof(LockView))]
[JsonSerializable(typeof(TerminationView))]
internal sealed partial class LifecycleJson : JsonSerializerContext;
