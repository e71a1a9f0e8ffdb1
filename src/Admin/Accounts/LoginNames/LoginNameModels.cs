using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.LoginNames;

internal sealed record LoginNameView(
    [property: Description("In lower case")] string Name, [property: Description("The user")] string Address);

internal sealed record NewLoginName([property: Description("The user who gets the name")] string Address);

internal sealed record UserLoginNames([property: Description("In lower case")] IReadOnlyList<string> Names);

internal sealed record DefaultLoginDomain(
    [property: Description("The domain of login names that no user has; empty if there is none")] string Domain);

internal sealed record ImportedLoginName(
    string Name, string Address,
    [property: Description("The line in the source file, for error messages")] int Line = 0);

internal sealed record LoginNameImport(
    IReadOnlyList<ImportedLoginName> Names,
    [property: Description("Only checks the names. Their users need not exist yet")] bool DryRun = false);

internal sealed record LoginNameImportView(
    [property: Description("The number of new names")] int Added,
    [property: Description("If there is any fault, nothing was written")] IReadOnlyList<ImportNote> Faults,
    [property: Description("Problems that did not stop the import")] IReadOnlyList<ImportNote> Warnings);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<LoginNameView>))]
[JsonSerializable(typeof(NewLoginName))]
[JsonSerializable(typeof(UserLoginNames))]
[JsonSerializable(typeof(DefaultLoginDomain))]
[JsonSerializable(typeof(LoginNameImport))]
[JsonSerializable(typeof(LoginNameImportView))]
internal sealed partial class LoginNameJson : JsonSerializerContext;
