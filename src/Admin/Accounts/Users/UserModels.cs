using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Admin.Access.WaysIn;

namespace MailCluster.Frontend.Admin;

public sealed record UserView(
    string Address,
    [property: Description("False if the user has no password")] bool CanLogIn,
    bool Suspended,
    long Number,
    [property: Description("The scheme of an imported password hash, until the first login replaces it; else null")]
    string? ForeignScheme = null,
    int AppPasswords = 0)
{
    [Description("The permanent id. It survives renames, exports and restores, and is unique in the tenant")]
    public string? Id { get; init; }

    [Description("The user's own plan, which overrides the tenant's")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Plan { get; init; }

    [Description("True if the user comes from the tenant's LDAP directory, which checks the password")]
    public bool FromDirectory { get; init; }

    [Description("The user's full name")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Name { get; init; }

    [Description(NewUser.MustChangeDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MustChangePassword { get; init; }

    [Description("The account was stolen, and cannot log in or send until it is released")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Contained { get; init; }

    [Description("The host has locked the user or the tenant: mail arrives, but nobody reads, sends or forwards it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Locked { get; init; }

    [Description("The account is a shared mailbox, which its members open with their own passwords")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Shared { get; init; }

    [Description("The state of a move from or to another server: moving, held, finished or away")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Move { get; init; }
}

public sealed record NewUser(
    string Address,
    [property: Description("1 to 1024 characters. Only SCRAM-SHA-256 credentials are stored (RFC 7677)")]
    string? Password = null,
    [property: Description(NewUser.HashDescription)] string? Hash = null)
{
    [Description("The user's full name")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Name { get; init; }

    [Description("The name of a plan. Only the host sets it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Plan { get; init; }

    [Description(MustChangeDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MustChangePassword { get; init; }

    [Description("Adds the user with neither a password nor a hash, for an invitation by grantAccess")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WithoutPassword { get; init; }

    internal const string MustChangeDescription = "The password works only for choosing a new one in the console";

    internal const string HashDescription =
        "A password hash from another server, instead of the password: Dovecot's {SCHEME}value or crypt(3)'s $…";
}

public sealed record NewPassword(
    string? Password = null, [property: Description(NewUser.HashDescription)] string? Hash = null)
{
    [Description(WayInView.EndDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool EndOtherAccess { get; init; }
}

public sealed record Suspension(bool Suspended)
{
    [Description("In a request, changes only this party's suspension. Only the host can name another than its own")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Party { get; init; }

    [Description("In a response, who has suspended the user: host, tenant, directory, provider or unrecorded")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? SuspendedBy { get; init; }
}
