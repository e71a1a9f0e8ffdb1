namespace MailCluster.Shared.Accounts;

/// <summary>The parts of a login that an import has set. The numbers are stored, and triggers clear them.</summary>
[Flags]
internal enum ImportedLogin
{
    None = 0,

    /// <summary>The other flags are valid. Version 0.8.0 recorded nothing.</summary>
    Recorded = 1,

    /// <summary>Nobody has set the password since the import.</summary>
    Password = 2,

    /// <summary>The last file had the user locked. If the user is active, somebody has decided that here.</summary>
    LockedInFile = 4,

    HostSuspension = 8,
    TenantSuspension = 16,
}

/// <summary>Decides which suspensions follow the list of users of an old server.</summary>
internal static class ImportedLogins
{
    private const ImportedLogin Lock =
        ImportedLogin.LockedInFile | ImportedLogin.HostSuspension | ImportedLogin.TenantSuspension;

    public static ImportedLogin OfNewUser(Party suspendedBy) =>
        ImportedLogin.Recorded | ImportedLogin.Password | suspendedBy switch
        {
            Party.None => ImportedLogin.None,
            Party.Host => ImportedLogin.LockedInFile | ImportedLogin.HostSuspension,
            Party.Tenant => ImportedLogin.LockedInFile | ImportedLogin.TenantSuspension,
            _ => ImportedLogin.LockedInFile,
        };

    /// <summary>Returns the flag which says that an import has set this party's suspension.</summary>
    public static ImportedLogin SuspensionOf(Party party) =>
        OfNewUser(party) & (ImportedLogin.HostSuspension | ImportedLogin.TenantSuspension);

    /// <summary>Follows a lock that has changed in the file. It lifts only a suspension that an import set.</summary>
    public static (ImportedLogin Record, Party Holders) FollowLock(ImportedLogin record, Party holders, bool isLocked)
    {
        if (!record.HasFlag(ImportedLogin.Recorded) || record.HasFlag(ImportedLogin.LockedInFile) == isLocked)
        {
            return (record, holders);
        }

        if (isLocked)
        {
            var own = holders.HasFlag(Party.Host) ? ImportedLogin.None : ImportedLogin.HostSuspension;
            return (record | ImportedLogin.LockedInFile | own, Suspensions.Set(holders, Party.Host, isSuspended: true));
        }

        var party = (record & Lock & ~ImportedLogin.LockedInFile) switch
        {
            ImportedLogin.HostSuspension => Party.Host,
            ImportedLogin.TenantSuspension => Party.Tenant,
            _ => Party.None,
        };
        return (record & ~Lock, Suspensions.Set(holders, party, isSuspended: false));
    }
}
