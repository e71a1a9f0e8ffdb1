using MailCluster.Admin.Commands;
using MailCluster.Import.Imap;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Moves;

/// <summary>A running IMAP server.</summary>
/// <param name="loginOf">Returns the login and the password for the mailbox with this address.</param>
internal sealed class ImapMoveSource(
    AdminClient client, ImapServer server, Func<string, (string User, string Password)> loginOf,
    Func<string, string, ImapAccount> connect) : IMoveSource
{
    /// <summary>If null, messages get new POP3 unique-ids.</summary>
    public ImapServer? Pop3 { get; init; }

    /// <summary>If null, no scripts are imported.</summary>
    public ImapServer? Sieve { get; init; }

    /// <inheritdoc cref="ImportReport.MailboxesByLogin"/>
    public Dictionary<string, string> MailboxesByLogin { get; init; } = [];

    public bool AllowsSameSource { get; init; }

    public string? PlaceOf(string address)
    {
        try
        {
            return AllowsSameSource ? null : server.PlaceOf(loginOf(address).User);
        }
        catch (SourceFault)
        {
            // The pass reports the cause.
            return null;
        }
    }

    public string NameOf(string address) => $"{loginOf(address).User} at {server}";

    public async Task<SourceMailbox> OpenAsync(ImportReport report, bool isInUse, CancellationToken cancellationToken)
    {
        var (user, password) = loginOf(report.Mailbox);
        report.MailboxesByLogin = MailboxesByLogin;
        report.Sharing = AllowsSameSource ? SourceSharing.Allowed : SourceSharing.Refused;
        var account = connect(user, password);
        try
        {
            List<string> leftOut = [];
            var folders = await account.ListAsync(leftOut.Add, cancellationToken);
            report.OtherFolders = [.. leftOut.Distinct()];
            if (Pop3 is not null && folders is [{ IsInbox: true, Messages: ImapFolderSource inbox }, ..])
            {
                inbox.UniqueIds = new Pop3UniqueIds(Pop3, user, password);
            }

            return new(folders, account);
        }
        catch
        {
            account.Dispose();
            throw;
        }
    }

    public async Task ImportRestAsync(ImportReport report, CancellationToken cancellationToken)
    {
        if (Sieve is not null)
        {
            var (user, password) = loginOf(report.Mailbox);
            var scripts = await ManageSieveSource.ReadAsync(Sieve, user, password, cancellationToken);
            await new ScriptPass(client, report, cancellationToken).RunAsync(new(scripts));
        }
        else
        {
            report.Warn("IMAP does not show filters. If the old server has Sieve scripts, add --sieve-from.");
        }
    }
}
