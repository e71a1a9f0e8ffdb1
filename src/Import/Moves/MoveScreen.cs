using MailCluster.Admin.Commands;
using MailCluster.Import.Commands;
using MailCluster.Import.Verification;
using static System.FormattableString;

namespace MailCluster.Import.Moves;

/// <summary>Shows the progress and the report of a move. Any thread may call it.</summary>
internal sealed class MoveScreen(Terminal terminal, MovedMailbox[] mailboxes, bool isJson, TimeProvider time)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private long _shown = time.GetTimestamp();
    private int _done;

    public void Progress(MovedMailbox mailbox)
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_shown) >= ProgressInterval)
            {
                _shown = time.GetTimestamp();
                Status(mailbox, Invariant($"{mailbox.Passes[^1].Imported:N0} messages so far"));
            }
        }
    }

    public void Done(MovedMailbox mailbox)
    {
        lock (_gate)
        {
            _done++;
            foreach (var pass in isJson ? [] : mailbox.Passes.TakeLast(Math.Max(mailbox.LastPasses, 1)))
            {
                new ImportScreen(terminal, isJson: false).Show(pass);
            }

            if (!isJson && mailbox.Verification is { } verification)
            {
                Show(mailbox.Mailbox, verification);
            }

            foreach (var note in mailbox.LoginNotes ?? [])
            {
                terminal.Error.WriteLine(Users.SourceFiles.Visible(note));
            }

            Status(mailbox, mailbox.Problem ?? (mailbox.ClosedSeconds is { } seconds
                ? Invariant($"finished; it was closed for {seconds:0.0} s") : $"its state is {mailbox.State}"));
        }
    }

    public void LateMailFetched(MovedMailbox mailbox)
    {
        lock (_gate)
        {
            if (mailbox.Problem is not null || mailbox.LateMessages > 0)
            {
                Status(mailbox, mailbox.Problem ?? Invariant($"late messages fetched: {mailbox.LateMessages:N0}"));
            }
        }
    }

    /// <summary>With --json, the lines go to standard error.</summary>
    public void Show(string owner, VerificationReport verification)
    {
        foreach (var line in verification.Describe(owner))
        {
            (isJson ? terminal.Error : terminal.Output).WriteLine(Users.SourceFiles.Visible(line));
        }
    }

    public void Report()
    {
        if (isJson)
        {
            terminal.Json(mailboxes, MoveReportJson.Default.MovedMailboxArray);
            return;
        }

        var rows = mailboxes.SelectMany(static each => each.Folders, static (each, folder) => (each.Mailbox, folder))
            .ToList();
        terminal.Table(
            ["Mailbox", "Folder", "Messages there", "Messages here", "Bytes there", "Bytes here", "Result"],
            rows.ConvertAll(static row => new[]
            {
                row.Mailbox, row.folder.Name, Invariant($"{row.folder.SourceMessages}"),
                Invariant($"{row.folder.Messages}"), Invariant($"{row.folder.SourceOctets}"),
                Invariant($"{row.folder.Octets}"), row.folder.Verdict,
            }),
            "No folder was compared.");
        var equal = rows.Count(static row => row.folder.Verdict == FolderComparison.Equal);
        terminal.Line(Invariant($"{equal:N0} of {rows.Count:N0} folders are equal in count and size."));
    }

    private void Status(MovedMailbox mailbox, string text) => terminal.Error.WriteLine(
        Users.SourceFiles.Visible(Invariant($"[{_done}/{mailboxes.Length}] {mailbox.Mailbox}: {text}")));
}
