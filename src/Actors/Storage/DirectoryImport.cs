using System.Collections.Immutable;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Storage;

/// <summary>Users and aliases to import from another server. Missing domains are created.</summary>
/// <param name="Tenant">
/// The tenant that owns all the domains. If null, it is the tenant of the first domain or, if that domain is new, a
/// tenant named after it.
/// </param>
public sealed record DirectoryImport(
    string? Tenant, ImmutableArray<ImportedUser> Users, ImmutableArray<ImportedAlias> Aliases)
{
    /// <summary>If true, existing users and aliases are left unchanged and are not reported as errors.</summary>
    public bool KeepsExisting { get; init; }

    /// <summary>If true, everything is validated but nothing is written.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>The state of the new users.</summary>
    internal MoveState Move { get; init; }

    /// <summary>If set, every domain must already belong to this tenant. No domain is created.</summary>
    internal Shared.TenantId? ConfinedTo { get; init; }

    /// <summary>The tenants of domains by their ASCII names. These take precedence over <see cref="Tenant"/>.</summary>
    internal IReadOnlyDictionary<string, string>? Owners { get; init; }

    /// <summary>Unless this is the host, a new user keeps the plan and blocks of a removed namesake.</summary>
    internal Party AddedBy { get; init; } = Party.Host;

    internal Party QuotasBy { get; init; } = Party.Host;

    internal Party SuspensionsBy { get; init; } = Party.Unrecorded;

    /// <summary>False if an administrator has chosen the passwords here, so that no import may replace them.</summary>
    internal bool IsFromOtherServer { get; init; }

    /// <summary>Set if the rows come from an export. One tenant then owns all domains.</summary>
    internal ImportedExport? Export { get; init; }

    /// <summary>Is called inside the transaction with each domain's name and with what is added to it.</summary>
    internal Action<string, IEnumerable<AuditChange>> OnAdded { get; init; } = static (_, _) => { };
}

/// <summary>The export that a request imports a part of.</summary>
/// <param name="Id">Is the same in all requests and runs for one export.</param>
/// <param name="WithRights">The operator also wants the rights that may have been withdrawn since the export.</param>
/// <param name="IsMove">The users still work at the server that has made the export.</param>
internal sealed record ImportedExport(string Id, bool WithRights, bool IsMove)
{
    /// <summary>A request of a 0.7.0 client names no export, and gets all the values that it sends.</summary>
    public static readonly ImportedExport Unnamed = new("", WithRights: true, IsMove: false);
}

/// <param name="Line">The line number in the import file. Several users may share a line.</param>
/// <param name="Keys">The SCRAM credentials. If both these and the hash are null, the user cannot log in.</param>
/// <param name="ForeignHash">An imported password hash, given instead of SCRAM credentials.</param>
public sealed record ImportedUser(
    int Line, string LocalPart, string Domain, ScramKeys? Keys, string? ForeignHash, bool Suspended = false)
{
    /// <summary>The mailbox's own quota: null to inherit it, and -1 for none.</summary>
    internal long? StorageOctets { get; init; }

    internal string? DisplayName { get; init; }

    internal bool MustChangePassword { get; init; }

    internal string? Plan { get; init; }

    internal string? Language { get; init; }

    internal string? Recovery { get; init; }

    /// <summary>The permanent id of the user who has the recovery address before the import, or 0.</summary>
    internal long RecoveryHolder { get; init; }
}

public sealed record ImportedAlias(int Line, string LocalPart, string Domain, ImmutableArray<string> Targets);

/// <param name="Reason">The error message for the administrator.</param>
public sealed record ImportFault(int Line, string Reason);

/// <summary>
/// Counts what the import wrote or, in a dry run, would write. If there are errors, nothing is written.
/// </summary>
/// <param name="Kept">The number of users and aliases that already existed.</param>
public sealed record ImportResult(
    int Domains, int Users, int Aliases, int Kept, ImmutableArray<ImportFault> Faults)
{
    /// <summary>The users that <see cref="Users"/> counts.</summary>
    internal ImmutableArray<ImportedUser> Added { get; init; } = [];

    /// <summary>True if rights may have been withdrawn here since the export, and the import leaves them out.</summary>
    internal bool WithholdsRights { get; init; }

    internal ImmutableArray<ImportedAlias> Withheld { get; init; } = [];
}
