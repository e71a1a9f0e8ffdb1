namespace MailCluster.Admin.Operations;

/// <summary>Lists names in a message without letting the message grow with their number.</summary>
internal static class NameList
{
    private const int ShownMax = 10;

    /// <summary>Reading this many rows is enough to know whether there are more names than are shown.</summary>
    public const int RowsToRead = ShownMax + 1;

    public static string Write(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(ShownMax)) + (names.Count > ShownMax ? " and more" : "");
}
