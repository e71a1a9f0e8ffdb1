using MailCluster.Shared.Translations;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>Explains problems to users. No text quotes the old server or names an address.</summary>
internal static class OldMailText
{
    public static string Of(OldMailProblem problem, Language language) => problem switch
    {
        OldMailProblem.Unreachable => language.Text(
            "The old server cannot be reached. Check its name and port. It must have a public address."),
        OldMailProblem.Certificate => language.Text(
            "The old server has no valid certificate for this name. Check the name and the port."),
        OldMailProblem.LoginRefused => language.Text(
            "The old server refused the login. Check the login name and the password."),
        OldMailProblem.TooManyFailures => language.Text(
            "Too many logins have failed. Further ones must wait for up to an hour."),
        OldMailProblem.Throttled => language.Text("The old server limits downloads, so the import has to wait."),
        OldMailProblem.Timeout => language.Text("The old server did not answer in time."),
        OldMailProblem.BadAnswer => language.Text("The old server sent an answer that is not valid or is too long."),
        OldMailProblem.TooLarge => language.Text(
            "The old mailbox has too many folders or messages. Ask your provider to import it."),
        OldMailProblem.SameMailbox => language.Text(
            "That server shows this very mailbox. Enter a name that still leads to the old server."),
        OldMailProblem.MailboxFull => language.Text(
            "The mailbox is full. The import continues when there is room again."),
        OldMailProblem.AccountClosed => language.Text(
            "The account is locked, suspended or moving, or it may not import mail."),
        OldMailProblem.Unavailable => language.Text(
            "This server cannot store mail at the moment. The import continues later."),
        _ => language.Text("The import has run out of time. Start it again to copy the rest."),
    };

    public static string Of(OldMailSkipReason reason, Language language) => reason switch
    {
        OldMailSkipReason.MessageTooLarge => language.Text("The message is too large to import."),
        OldMailSkipReason.MessageUnreadable => language.Text("The old server did not return the message."),
        OldMailSkipReason.FolderUnreadable => language.Text("The old server refused to open the folder."),
        OldMailSkipReason.FolderIncomplete => language.Text("The old server did not list all messages of the folder."),
        OldMailSkipReason.FolderNotCreated => language.Text(
            "The name of the folder is too long, or the mailbox has too many folders."),
        _ => language.Text("Gmail hides this folder from IMAP, so archived mail without a label is missing."),
    };
}
