using System.ComponentModel;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Migration.UserImports;

internal sealed record ListedLogin(
    string Address,
    [property: Description("A hash, as Dovecot's {SCHEME}value or crypt(3)'s $…. Null if the list does not have it")]
    string? Password = null,
    [property: Description("Null if the list does not say whether users are locked")] bool? Suspended = null,
    [property: Description("The list has a locked hash in place of the password")] bool PasswordLocked = false,
    [property: Description("The line in the source file")] int Line = 0);

internal sealed record LoginList(
    IReadOnlyList<ListedLogin> Users,
    [property: Description("The tenant that must own all domains")] string? Tenant = null,
    [property: Description("Carries the changes of moving users, instead of only naming them")] bool Update = false,
    bool DryRun = false,
    [property: Description("The list has only some users, so the moving users that it lacks are not named")]
    bool Partial = false);

internal sealed record LoginSalt(string Address, byte[] Salt, int Iterations);

internal sealed record LoginReport(
    [property: Description("The changes that were made, or that a dry run would make")] List<ImportNote> Changes,
    [property: Description("The differences that remain")] List<ImportNote> Differences,
    [property: Description("The SCRAM parameters with which a clear-text password must be hashed to compare it")]
    List<LoginSalt> Salts)
{
    [Description("The addresses whose password here is still not the one in the list")]
    public List<string> OtherPasswords { get; init; } = [];
}
