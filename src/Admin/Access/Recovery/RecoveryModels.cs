using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>Names a user or an administrator. The two can have the same name.</summary>
internal readonly record struct LoginName(string Name, bool IsAdministrator = false)
{
    public static LoginName Of(Caller caller) => new(caller.Name, caller.Account is null);
}

internal sealed record RecoveryView(
    [property: Description("The confirmed recovery address")] string? Address,
    [property: Description("An address that has got a link, and is not confirmed yet")] string? Pending,
    [property: Description("Whether this person can have a recovery address now")] bool Available,
    [property: Description("Why recovery is not available, or the address does not work")] string? Problem);

internal sealed record RecoveryRequest(string Address);

internal sealed record RecoveryPolicy(bool Allowed);

internal sealed record RecoveryPolicyView(bool Allowed, string Tenant);

internal sealed record InvitationMailRequest(
    [property: Description("Default: the recovery address")] string? To = null,
    [property: Description("Accepting the invitation makes this the recovery address, if there is none")]
    bool UseForRecovery = false,
    [property: Description("How many hours the link is valid, 1 to 720. Default: 168")] int? ValidHours = null);

internal sealed record InvitationMailView(string To, DateTimeOffset Expires);

internal sealed record LoginLinkView(string Link, DateTimeOffset Expires);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RecoveryView))]
[JsonSerializable(typeof(RecoveryRequest))]
[JsonSerializable(typeof(RecoveryPolicy))]
[JsonSerializable(typeof(RecoveryPolicyView))]
[JsonSerializable(typeof(InvitationMailRequest))]
[JsonSerializable(typeof(InvitationMailView))]
[JsonSerializable(typeof(LoginLinkView))]
internal sealed partial class RecoveryJson : JsonSerializerContext;
