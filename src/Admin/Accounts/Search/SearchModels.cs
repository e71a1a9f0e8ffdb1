using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Search;

/// <summary>Selects the rows of a search. A row must match every value that is not null.</summary>
internal readonly record struct SearchRequest(
    [property: Description("A part of the name or the address, in any letter case")] string? Text,
    [property: Description("Only rows of this tenant")] string? Tenant = null,
    [property: Description("Only users or aliases of this domain")] string? Domain = null);

internal sealed record FoundUserView(
    string Address, string Tenant, bool Suspended,
    [property: Description("The size of all stored messages")] long Octets,
    [property: Description("The storage quota in bytes; null if unlimited")] long? QuotaOctets,
    [property: Description("The user's full name")] string? Name,
    [property: Description("By any protocol, exact to an hour; null if none is recorded")] DateTimeOffset? LastLogin,
    bool HasSecondFactor, bool CanLogIn,
    [property: Description("The expiry of an unused invitation link")] DateTimeOffset? InvitationExpires,
    [property: Description("The account was stolen, and is locked until it is released")] bool Contained,
    [property: Description("The account is a shared mailbox")] bool Shared,
    [property: Description("The host has locked the user or the tenant")] bool Locked = false);

/// <summary>Sorts and filters a list of users.</summary>
internal readonly record struct UserListRequest(
    [property: Description(UserListRequest.SortForms)] string? Sort = null,
    [property: Description(UserListRequest.StateForms)] string? State = null)
{
    public const string SortForms = "address, name, last-login or storage; add -desc for descending order";

    public const string StateForms =
        "active, suspended, invited, shared, no-password, no-login, second-factor or no-second-factor";
}

internal sealed record FoundAliasView(string Address, IReadOnlyList<string> Targets);

internal sealed record FoundDomainView(string Name, string Tenant, long Users, long Octets);

internal sealed record FoundTenantView(
    string Name, bool Suspended, long Domains, long Users,
    [property: Description("The user limit; null if unlimited")] long? MaxUsers,
    long Octets,
    [property: Description("The storage limit in bytes; null if unlimited")] long? TotalOctets,
    bool Locked = false, bool Terminated = false);

internal sealed record TotalsView(
    [property: Description("The tenant, or null for the whole host")] string? Tenant,
    long Tenants, long Domains,
    [property: Description("Not counting each domain's postmaster")] long Users,
    long Messages, long Octets,
    [property: Description("Messages received this month (UTC)")] long Received);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<FoundUserView>))]
[JsonSerializable(typeof(Page<FoundAliasView>))]
[JsonSerializable(typeof(Page<FoundDomainView>))]
[JsonSerializable(typeof(Page<FoundTenantView>))]
[JsonSerializable(typeof(TotalsView))]
internal sealed partial class SearchJson : JsonSerializerContext;
