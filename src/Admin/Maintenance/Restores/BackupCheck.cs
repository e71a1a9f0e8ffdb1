using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Backups;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>Keeps a damaged backup or upload from writing rows that the rest of the program cannot read.</summary>
internal static class BackupCheck
{
    public static bool IsValid(BackupItem item) => item switch
    {
        { Start: { } start } => TenantOperations.CheckName(start.Tenant.Name) is null
            && start.Tenant.Settings.IsWellFormed() && SavedScripts.AreValid(start.Tenant.Scripts),
        { Domain: { } domain } => MailAddressText.DomainFault(domain.Name) is null && domain.Settings.IsWellFormed(),
        { User: { } user } => MailAddressText.LocalPartFault(user.LocalPart) is null && AreAddresses(user.Forwarding)
            && user.Folders?.All(static folder => folder is not null && FolderName.IsValid(folder.Name)) == true
            && SavedScripts.AreValid(user.Scripts) && user.Settings.IsWellFormed()
            && user.Addresses?.All(static each => each?.Address.LastIndexOf('@') >= 0) == true,
        { Message: { } message } => message.Octets <= UploadedBody.OctetsMax
            && message.Date >= DateTimeOffset.MinValue.ToUnixTimeMilliseconds()
            && message.Date <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            && message.Keywords.All(static keyword => keyword is not null && UploadHeaders.IsKeyword(keyword)),
        { Aliases: { } aliases } => aliases.All(static alias => alias is { Targets.Length: > 0 }
            && MailAddressText.LocalPartFault(alias.LocalPart) is null && AreAddresses(alias.Targets)),
        { Collection: { } collection } => CollectionRestore.IsValid(collection),
        _ => false,
    };

    private static bool AreAddresses(SavedTarget[]? targets) =>
        targets?.All(
            static target => target is not null && MailAddressText.TrySplit(target.Address, out _, out _, out _))
        == true;
}
