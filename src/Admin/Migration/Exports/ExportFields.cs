using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Describes and checks the fields that all requests for the import of an export have.</summary>
internal static class ExportFields
{
    public const string Export =
        "Identifies the export, such as by \"started\" in export.json. Send the same text with its users and settings";

    public const string WithRights = "Also imports the rights that may have been withdrawn here since the export";

    public const string Moving = "The export's users still work at the other server";

    private const int IdLengthMax = 100;

    public static Refusal? Check(string? export) => export is { Length: 0 or > IdLengthMax }
        ? Refusal.Invalid("The export", $"Identify it with 1 to {IdLengthMax} characters.") : null;

    public const string RequireComplete =
        "Fails if the content of a message is lost, instead of exporting a notice in its place";
}
