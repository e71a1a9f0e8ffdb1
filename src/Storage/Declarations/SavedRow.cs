namespace MailCluster.Storage.Declarations;

/// <summary>
/// The values of a row by column name, in a form that suits both engines: numbers in decimal and bytes in Base64. A
/// value that is NULL or the column's default is absent.
/// </summary>
internal sealed class SavedRow : Dictionary<string, string>
{
    /// <summary>This entry names the secret columns that the row had, but that are not in this copy.</summary>
    public const string Withheld = "(withheld)";
}
