using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record AppPasswordView(
    string Name,
    DateTimeOffset Created,
    [property: Description("To the hour; null: never")] DateTimeOffset? LastUsed);

public sealed record NewAppPassword(
    [property: Description("Of the device or program: 1 to 64 characters, once per user")] string Name);

public sealed record MadeAppPassword(
    string Name, [property: Description("Shown this once; nobody can read it again")] string Password);

public sealed record ImportedUserRow(
    string Address,
    [property: Description(
        "{SCHEME}value as Dovecot writes it, or crypt(3)'s $…; {PLAIN} before a password. Null: nobody can log in")]
    string? Password = null,
    bool Suspended = false,
    [property: Description("Of the file that it comes from; faults name it")] int Line = 0);

public sealed record ImportedAliasRow(string Address, IReadOnlyList<string> Targets, int Line = 0);

public sealed record NewImport(
    IReadOnlyList<ImportedUserRow> Users,
    IReadOnlyList<ImportedAliasRow> Aliases,
    [property: Description("Whose all domains are. Default: the first domain's tenant")] string? Tenant = null,
    [property: Description("What is there already is left as it is, instead of being a fault")]
    bool KeepsExisting = false,
    bool DryRun = false);

public sealed record ImportNote(int Line, string Reason);

public sealed record ImportView(
    [property: Description("New ones")] int Domains,
    int Users,
    int Aliases,
    [property: Description("Users and aliases that were there already")] int Kept,
    [property: Description("With any of them nothing was written")] IReadOnlyList<ImportNote> Faults,
    [property: Description("Aliases whose mail, or a part of it, would be refused")]
    IReadOnlyList<ImportNote> Warnings);
