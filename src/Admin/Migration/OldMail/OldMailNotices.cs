using MailCluster.Admin.Access.Recovery;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>The numbers are stored.</summary>
internal enum OldMailNotice
{
    None,
    Copied,
    Full,
    Ended,
}

/// <summary>Writes the messages that tell a user how the import has gone.</summary>
/// <param name="source">The old server.</param>
internal sealed class OldMailNotices(string source, OldMailProgress progress)
{
    /// <summary>Returns the text of the notice that the import's user has yet to get.</summary>
    public static NoticeText Of(OldMailRow row)
    {
        var texts = new OldMailNotices(row.Server, OldMailProgress.Parse(row.Progress));
        return (OldMailNotice)row.Notice switch
        {
            OldMailNotice.Copied => texts.Copied(row.Ends),
            OldMailNotice.Full => texts.Full(),
            _ when row.Problem is { } problem => texts.Failed((OldMailProblem)problem),
            _ => texts.Finished(),
        };
    }

    private NoticeText Copied(DateTimeOffset ends) => language => (
        language.Text("Your old mail has been copied"),
        [
            .. Figures(language),
            language.Paragraph("New mail is still fetched from there until {date}.", language.Date(ends)),
        ]);

    private NoticeText Full() => language => (
        language.Text("The import of your old mail is paused"),
        [OldMailText.Of(OldMailProblem.MailboxFull, language), .. Figures(language)]);

    private NoticeText Finished() => language => (
        language.Text("The import of your old mail is finished"), [.. Figures(language), Farewell(language)]);

    private NoticeText Failed(OldMailProblem problem) => language => (
        language.Text("The import of your old mail has ended early"),
        [OldMailText.Of(problem, language), .. Figures(language), Farewell(language)]);

    private static string Farewell(Language language) =>
        language.Paragraph("No more mail is fetched, and the stored password has been deleted.");

    private IEnumerable<string> Figures(Language language)
    {
        yield return language.Paragraph(
            "Messages copied from {server}: {number}", source, language.Number(progress.Copied));
        if (progress.SkippedCount > 0)
        {
            yield return language.Paragraph(
                "Skipped messages and folders: {number}. The page of the import lists them.",
                language.Number(progress.SkippedCount));
        }
    }
}
