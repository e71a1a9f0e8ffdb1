using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Keeps "move verify" independent of the importer, so that one fault cannot deceive both.</summary>
public sealed partial class VerificationTests
{
    private static readonly string[] Verification =
    [
        .. Repository.CodeUnder("src/Import/Verification/"),
        .. Repository.CodeUnder("src/Admin/Migration/Inventories/"),
        "src/Storage/Stores/Migration/InventoryStore.cs",
    ];

    private static readonly string[] Importer =
    [
        .. Repository.CodeUnder("src/Import/").Except(Verification),
        .. Repository.CodeUnder("src/Admin/Migration/ImportPasses/"),
        .. Repository.CodeUnder("src/Admin/Migration/MailUploads/"),
        "src/Storage/Stores/Migration/ImportMarkStore.cs",
    ];

    /// <summary>Connections, decompression and the rules for names. None of them decides which mail exists.</summary>
    private static readonly string[] Allowed =
    [
        "SourceFault", "FolderFault", "NodeRetry.RunAsync", "ImapServer", "ImapAccount", "ImapPacing.IsTemporary",
        "account.AskAsync", "account.ReadAsync", "account.ReadMetadataAsync", "account.CopiesLabels", "account.Dispose",
        "ManageSieveSource.ReadAsync", "SourceScript", "MessageFile.Open", "SourceFolder.NameOf", "SourceFolder.UseOf",
        "GmailLabels.NameOf", "GmailLabels.KeywordOf", "Pop3Connection",
    ];

    /// <summary>The files that start the verification or show its result.</summary>
    private static readonly string[] Callers =
    [
        "MailboxMove", "MoveReport", "MoveScreen", "MoveSourceOptions", "MoveVerifyCommand", "VerificationOptions",
    ];

    private static readonly HashSet<string> ImporterNames =
    [
        "account",
        .. Importer.SelectMany(file => Declaration().Matches(Repository.Read(file))).Select(one => one.Groups[1].Value),
    ];

    [Fact]
    public void The_verification_uses_no_listing_or_bookkeeping_of_the_importer() => Offences.None(
        Verification.SelectMany(file => Forbidden(Repository.Read(file)).Select(name => $"{file} uses {name}")));

    [Fact]
    public void The_importer_uses_no_listing_of_the_verification() => Offences.None(Importer.Where(file =>
        !Callers.Contains(Path.GetFileNameWithoutExtension(file)) && OfVerification().IsMatch(Repository.Read(file))));

    [Theory]
    [InlineData("var folders = MaildirFolders.Open(path, null);")]
    [InlineData("var folders = await account.ListAsync(leftOut, cancel);")]
    [InlineData("var labels = await GmailLabels.ReadAsync(connection, folders, cancel);")]
    [InlineData("List<MarkView> marks = [];")]
    [InlineData("var route = path + \"/pass/marks\";")]
    [InlineData("var sql = \"SELECT note FROM import_mark\";")]
    public void A_use_of_the_importer_is_noticed(string code) => Assert.NotEmpty(Forbidden(code));

    private static IEnumerable<string> Forbidden(string code) => Name().Matches(CodeText.Blank(code))
        .Where(match => ImporterNames.Contains(match.Value)).Select(match => match.Value + match.Groups[1].Value)
        .Except([.. Allowed, "account"]).Concat(Bookkeeping().Matches(code).Select(match => match.Value));

    [GeneratedRegex(@"^(?:internal|public) [a-z ]+ ([A-Z]\w+)", RegexOptions.Multiline)]
    private static partial Regex Declaration();

    [GeneratedRegex(@"(?<!ExportNames\.)\b\w+(?=(\.\w+)?)")]
    private static partial Regex Name();

    [GeneratedRegex("import_mark|/pass/|messages/known")]
    private static partial Regex Bookkeeping();

    [GeneratedRegex(@"\bVerification[.;]|\bInventories\b|InventoryStore|/inventory")]
    private static partial Regex OfVerification();
}
