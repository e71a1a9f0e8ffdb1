using MailCluster.Storage.Declarations;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Says from the declarations what an export contains, and what it leaves out.</summary>
internal static class ExportContents
{
    public static string[] Included(bool isTenant) =>
    [
        .. Names(isTenant, static table => table.Transfer is not (Transfer.LeftOut or Transfer.None))
            .Except(Secrets(isTenant)),
    ];

    public static string[] Secrets(bool isTenant) => Names(isTenant, HasSecrets);

    public static string[] LeftOut(bool isTenant) =>
    [
        .. Features.All.SelectMany(feature => Tables(feature, isTenant)
            .Where(static table => table.Transfer == Transfer.LeftOut)
            .Select(table => $"{feature.Name}: {table.Reason}")).Distinct(),
    ];

    public static string WithoutSecrets(IEnumerable<string> features) =>
        $"the secrets of {string.Join(", ", features)}: --with-secrets includes them";

    private static bool HasSecrets(DeclaredTable table) => table.Columns.Any(static column => column.IsSecret);

    private static string[] Names(bool isTenant, Func<DeclaredTable, bool> selects) =>
        [.. Features.All.Where(feature => Tables(feature, isTenant).Any(selects)).Select(static each => each.Name)];

    private static IEnumerable<DeclaredTable> Tables(Feature feature, bool isTenant) =>
        feature.Tables.Where(table => isTenant || table.Owner == OwnerKind.User);
}
