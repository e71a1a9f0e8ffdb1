using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Onboarding;

internal sealed record AccessRequest(
    IReadOnlyList<string> Users,
    [property: Description(AccessRequest.Forms)] string Access = AccessRequest.Invitation,
    [property: Description("How many hours a link is valid, 1 to 720. Default: 168")] int? ValidHours = null)
{
    [Description(WayInView.EndDescription + ". It needs a password, because an invitation keeps the old one")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool EndOtherAccess { get; init; }

    public const string Invitation = "invitation";
    public const string Temporary = "temporary";
    public const string Password = "password";

    public const string Forms =
        "invitation (a link), temporary (a generated password that must be changed) or password (one that may stay)";
}

/// <summary>The password or link for a first login. It is shown only once.</summary>
internal sealed record AccessView(
    string Address, string? Name, string? Password = null, string? Link = null, DateTimeOffset? Expires = null);

internal sealed record SkippedUser(string Address, string Reason);

internal sealed record AccessList(IReadOnlyList<AccessView> Items, IReadOnlyList<SkippedUser> Skipped)
{
    public AccessList With(AccessList more) => new([.. Items, .. more.Items], [.. Skipped, .. more.Skipped]);

    public AccessList WithSkipped(IEnumerable<string> users, string reason) =>
        new(Items, [.. Skipped, .. users.Select(user => new SkippedUser(user, reason))]);

    /// <summary>Returns the rows for a mail merge. The byte order mark makes spreadsheets read UTF-8.</summary>
    public string ToCsv() => "\uFEFF"
        + (Items is [{ Link: not null }, ..] ? "address,name,link,expires (UTC)\r\n" : "address,name,password\r\n")
        + string.Concat(Items.Select(static one => one is { Link: { } link, Expires: { } expires }
            ? SpreadsheetText.Row(one.Address, one.Name ?? "", link, TimeText.Write(expires))
            : SpreadsheetText.Row(one.Address, one.Name ?? "", one.Password!)));
}

internal sealed record BulkRequest(
    IReadOnlyList<string> Users, [property: Description(BulkRequest.Forms)] string Action)
{
    public const string Forms = "suspend, resume, require-change (of the password), revoke-invitation or remove";
}

internal sealed record BulkView(IReadOnlyList<string> Changed, IReadOnlyList<SkippedUser> Skipped);

internal sealed record NewCustomer(
    [property: Description("The name of the new tenant")] string Name,
    string? Domain = null,
    [property: Description("The login name of the tenant's first administrator")] string? Administrator = null,
    [property: Description("The administrator's password. Without it, the response has an invitation link")]
    string? Password = null,
    [property: Description(LimitText.SizeForms + ", or none")] string? TotalStorage = null,
    [property: Description("A number of users, or none")] string? MaxUsers = null,
    [property: Description("The name of a plan")] string? Plan = null)
{
    public const string ProofDescription = "Keeps the domain pending until its TXT record is published";

    [Description(ProofDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool RequireProof { get; init; }
}

internal sealed record CustomerView(string Name, string? Domain, AccessView? Administrator)
{
    [Description("Only if the domain waits for its proof")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DomainClaimView? Pending { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(AccessRequest))]
[JsonSerializable(typeof(AccessList))]
[JsonSerializable(typeof(BulkRequest))]
[JsonSerializable(typeof(BulkView))]
[JsonSerializable(typeof(NewCustomer))]
[JsonSerializable(typeof(CustomerView))]
internal sealed partial class OnboardingJson : JsonSerializerContext;
