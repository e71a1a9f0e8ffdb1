using System.Collections.Immutable;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Storage;

/// <summary>Users and aliases of another server. Domains that are not there are made.</summary>
/// <param name="Tenant">
/// Owner of all domains; null: the tenant of the first domain, or one of that domain's name when it is new.
/// </param>
public sealed record DirectoryImport(
    string? Tenant, ImmutableArray<ImportedUser> Users, ImmutableArray<ImportedAlias> Aliases)
{
    /// <summary>Users and aliases that are there already are left as they are, and are no fault.</summary>
    public bool KeepsExisting { get; init; }

    /// <summary>Everything is looked at, nothing written.</summary>
    public bool IsDryRun { get; init; }
}

/// <param name="Line">Where it stands in the file; several may have one line.</param>
/// <param name="Keys">Null with a null hash: nobody can log in.</param>
/// <param name="ForeignHash">Instead of keys.</param>
public sealed record ImportedUser(
    int Line, string LocalPart, string Domain, ScramKeys? Keys, string? ForeignHash, bool Suspended = false);

public sealed record ImportedAlias(int Line, string LocalPart, string Domain, ImmutableArray<string> Targets);

/// <param name="Reason">What is wrong, for the administrator.</param>
public sealed record ImportFault(int Line, string Reason);

/// <summary>What was written, or would be; with faults nothing is.</summary>
/// <param name="Kept">Users and aliases that were there already.</param>
public sealed record ImportResult(
    int Domains, int Users, int Aliases, int Kept, ImmutableArray<ImportFault> Faults);
