using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Sending;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Outbound.SendingLimits;

/// <summary>A field that is null is not changed, and "inherit" removes the stored value.</summary>
internal sealed record SendingChange(
    [property: Description("The source pool, or \"none\" for the node's default address")] string? Pool = null,
    [property: Description("The source pool for forwarded mail, or \"none\" to use the other pool")]
    string? ForwardPool = null,
    [property: Description("Remote recipients per user and clock hour: a number or \"none\"")]
    string? UserRecipientsPerHour = null,
    [property: Description("Remote recipients per user in 24 hours")] string? UserRecipientsPerDay = null,
    [property: Description("Remote recipients of all users of a tenant per clock hour")]
    string? TenantRecipientsPerHour = null,
    [property: Description("Remote recipients of all users of a tenant in 24 hours")]
    string? TenantRecipientsPerDay = null,
    [property: Description("Outbound messages per minute from one tenant")] string? TenantMessagesPerMinute = null,
    [property: Description("Messages per minute to one remote domain")] string? DestinationMessagesPerMinute = null,
    [property: Description("Simultaneous deliveries to one remote domain, 1 to 1000")]
    string? DestinationConnections = null,
    [property: Description("\"on\" leaves a logged-in user's address out of the Received header")]
    string? HideClientAddress = null,
    [property: Description("\"on\" adds an ARC seal to forwarded mail")] string? ArcSealing = null,
    [property: Description("The hosted domain whose key seals all forwarded mail, or \"none\" for the forwarding one")]
    string? ArcDomain = null,
    [property: Description("Remote recipients of one user's forwarded and automatic mail per clock hour")]
    string? ForwardRecipientsPerHour = null,
    [property: Description("Remote recipients of one user's forwarded and automatic mail in 24 hours")]
    string? ForwardRecipientsPerDay = null,
    [property: Description("Remote recipients of all aliases of a tenant per clock hour")]
    string? AliasRecipientsPerHour = null,
    [property: Description("Remote recipients of all aliases of a tenant in 24 hours")]
    string? AliasRecipientsPerDay = null)
{
    public static SendingChange From(Func<SendingSetting, string?> value) => new(
        value(SendingSetting.Pool), value(SendingSetting.ForwardPool), value(SendingSetting.UserPerHour),
        value(SendingSetting.UserPerDay), value(SendingSetting.TenantPerHour), value(SendingSetting.TenantPerDay),
        value(SendingSetting.TenantPerMinute), value(SendingSetting.DestinationPerMinute),
        value(SendingSetting.DestinationConnections), value(SendingSetting.HideClientAddress),
        value(SendingSetting.ArcSealing), value(SendingSetting.ArcDomain), value(SendingSetting.ForwardPerHour),
        value(SendingSetting.ForwardPerDay), value(SendingSetting.AliasPerHour), value(SendingSetting.AliasPerDay));

    /// <summary>Returns the fields that are not null.</summary>
    public IEnumerable<(SendingSetting Setting, string Text)> Given() => SendingSetting.All.Zip(
        (string?[])[
            Pool, ForwardPool, UserRecipientsPerHour, UserRecipientsPerDay, TenantRecipientsPerHour,
            TenantRecipientsPerDay, ForwardRecipientsPerHour, ForwardRecipientsPerDay, AliasRecipientsPerHour,
            AliasRecipientsPerDay, TenantMessagesPerMinute, DestinationMessagesPerMinute, DestinationConnections,
            HideClientAddress, ArcSealing, ArcDomain,
        ]).Where(static pair => pair.Second is not null).Select(static pair => (pair.First, pair.Second!));
}

internal sealed record SendingValueView(
    [property: Description("The name of the field that changes the setting")] string Name,
    [property: Description("The value in effect")] string Value,
    [property: Description("configuration, host, plan, tenant, domain, user or destination")] string From,
    [property: Description("True if the tenant has set this limit itself")] bool IsSetByTenant,
    [property: Description("For a limit, the highest value that the tenant may set")] string? Ceiling,
    [property: Description("The value that is stored at this level for the caller's side, if any")] string? Stored);

/// <summary>Recipients are counted only while a limit on them is set.</summary>
internal sealed record SentView(long ThisHour, long Last24Hours);

internal sealed record SendingView(
    IReadOnlyList<SendingValueView> Settings,
    [property: Description("The remote recipients that count against the limits of a user or tenant")] SentView? Sent);

internal sealed record DestinationView(
    string Destination, [property: Description("Null if inherited")] string? MessagesPerMinute,
    [property: Description("Null if inherited")] string? Connections);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(SendingChange))]
[JsonSerializable(typeof(SendingView))]
[JsonSerializable(typeof(Page<DestinationView>))]
internal sealed partial class SendingJson : JsonSerializerContext;
