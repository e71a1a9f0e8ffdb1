using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;

namespace MailCluster.Frontend.Admin;

public sealed record ImportedUserRow(
    string Address,
    [property: Description(
        "Dovecot's {SCHEME}value, crypt(3)'s $…, or {PLAIN} and a password. If null, the user cannot log in")]
    string? Password = null,
    bool Suspended = false,
    [property: Description("The line in the source file, for error messages")] int Line = 0)
{
    [Description("The user's full name")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Name { get; init; }

    [Description("The storage quota of the mailbox. " + LimitText.SizeForms + ", none or inherit")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Quota { get; init; }

    [Description("The name of the user's own plan. Only the host sets it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Plan { get; init; }

    [Description("A language tag, such as de")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Language { get; init; }

    [Description("The recovery address, which counts as confirmed")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Recovery { get; init; }

    [Description("The tenant of the row's domain, unless the request names one; created if it does not exist")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Tenant { get; init; }
}

public sealed record ImportedAliasRow(string Address, IReadOnlyList<string> Targets, int Line = 0)
{
    [Description("The tenant of the row's domain, unless the request names one; created if it does not exist")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Tenant { get; init; }
}

public sealed record NewImport(
    IReadOnlyList<ImportedUserRow> Users,
    IReadOnlyList<ImportedAliasRow> Aliases,
    [property: Description(
        "The tenant that owns all imported domains; created if it does not exist. Default: the first domain's tenant")]
    string? Tenant = null,
    [property: Description("Skips users and aliases that already exist, instead of reporting them as faults")]
    bool KeepsExisting = false,
    bool DryRun = false)
{
    [Description(ExportFields.Export)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Export { get; init; }

    [Description(ExportFields.WithRights)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WithRights { get; init; }

    [Description(ExportFields.Moving)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Moving { get; init; }

    [Description("Gives the new users the state moving, in the same commit. Only for the host, without an export")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool StartsMove { get; init; }

    /// <summary>True if an administrator has typed the users in the console.</summary>
    internal bool IsTyped { get; init; }
}

public sealed record ImportNote(int Line, string Reason);

public sealed record ImportView(
    [property: Description("The number of new domains")] int Domains,
    int Users,
    int Aliases,
    [property: Description("The number of users and aliases that already existed")] int Kept,
    [property: Description("If there is any fault, nothing was written")] IReadOnlyList<ImportNote> Faults,
    [property: Description("Problems that did not stop the import")] IReadOnlyList<ImportNote> Warnings)
{
    [Description("The tenant named in the request, if the import created it or the dry run would create it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CreatedTenant { get; init; }

    [Description("The new, active users who have no password, for grantAccess")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? WithoutPassword { get; init; }

    [Description("True if rights may have been withdrawn here since the export, so that they are left out")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WithholdsRights { get; init; }

    [Description("The users of the request who already existed, and were skipped")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? KeptUsers { get; init; }

    [Description("The changes of \"import users --update-moving\". Only the command sets it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ImportNote>? Updates { get; init; }

    [Description("The number of new login names of \"import users --login-names\". Only the command sets it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? LoginNames { get; init; }
}
