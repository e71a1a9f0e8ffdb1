using System.Text.RegularExpressions;
using MailCluster.Admin.Commands;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Moves;

/// <summary>Maildirs on this machine, with Dovecot's UIDs, POP3 unique-ids and Sieve scripts.</summary>
internal sealed class MaildirMoveSource(AdminClient client, string pattern, UniqueIdFormat format) : IMoveSource
{
    /// <summary>The pattern without the links that all users have in common.</summary>
    private readonly string _real = MaildirPaths.Resolve(pattern);

    private readonly Regex _anyUser = AddressPattern.ToRegex(MaildirPaths.Resolve(pattern));

    public bool AllowsSameSource { get; init; }

    public string? PlaceOf(string address)
    {
        try
        {
            return AllowsSameSource ? null : PathsOf(address).Root;
        }
        catch (SourceFault)
        {
            // The pass reports the cause.
            return null;
        }
    }

    public Task<SourceMailbox> OpenAsync(ImportReport report, bool isInUse, CancellationToken cancellationToken)
    {
        // Dovecot writes the list when it first opens the Maildir, so without it no client knows any id.
        var path = NameOf(report.Mailbox);
        var ids = File.Exists(Path.Combine(path, DovecotUidList.FileName)) ? format : null;
        var folders = MaildirFolders.Open(path, ids, paths: PathsOf(report.Mailbox));
        report.Sharing = AllowsSameSource ? SourceSharing.Allowed : SourceSharing.Refused;

        // A message gets its POP3 unique-id when it is imported. A client may yet learn another one from Dovecot.
        var deferred = isInUse && folders[0].Messages is MaildirSource inbox ? inbox.LeaveOutUnnumbered() : 0;
        if (deferred > 0)
        {
            report.Warn(FormattableString.Invariant(
                $"{deferred} new messages without a Dovecot UID, and any deletions, are left for a later pass."));
        }

        return Task.FromResult(new SourceMailbox(folders) { IsPartial = deferred > 0 });
    }

    public Task ImportRestAsync(ImportReport report, CancellationToken cancellationToken) =>
        new ScriptPass(client, report, cancellationToken).RunAsync(ScriptFiles.BesideMaildir(NameOf(report.Mailbox)));

    /// <summary>Dovecot folds login names to lower case by default (auth_username_format).</summary>
    public string NameOf(string address) => address.Contains('/', StringComparison.Ordinal)
        ? throw new SourceFault("The address has a \"/\", so it could name another user's directory.")
        : AddressPattern.Fill(pattern, address) is var path && Directory.Exists(path) ? path
        : AddressPattern.Fill(pattern, address.ToLowerInvariant());

    private MaildirPaths PathsOf(string address)
    {
        var paths = new MaildirPaths(NameOf(address)) { FollowsAll = AllowsSameSource, IsOfUser = _anyUser.IsMatch };
        return AllowsSameSource || !_anyUser.IsMatch(paths.Root)
            || MaildirPaths.IsWithin(
                paths.Root.ToUpperInvariant(), AddressPattern.Fill(_real, address).ToUpperInvariant())
            ? paths : throw new SourceFault(
                $"{NameOf(address)} leads into another user's Maildir, {paths.Root}. {SourceClaims.Advice}");
    }
}
