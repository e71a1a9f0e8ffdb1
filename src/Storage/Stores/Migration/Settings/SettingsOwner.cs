using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <param name="Name">The name of the tenant or domain, or the address of the user.</param>
internal sealed record SettingsOwner(OwnerKind Kind, long Id, string Name)
{
    /// <summary>The topics of a copy of settings, which may have written any of them.</summary>
    public const Topics AllTopics = Topics.Directory | Topics.Limits | Topics.Jobs;

    /// <summary>In a dry run, the id of an owner that does not exist yet. No row has it.</summary>
    public const long Absent = long.MaxValue;

    public static SettingsOwner Of(DomainRecord domain) => new(OwnerKind.Domain, domain.Id.Value, domain.Name);

    /// <summary>Returns the value of the table's owner column.</summary>
    public object ValueIn(DeclaredTable table) => !table.IsByName ? Id : Id == Absent ? "" : DomainName.ToAscii(Name);

    /// <summary>Returns the notice for a copy of this owner's settings.</summary>
    public ChangeNotice ToNotice() => Kind switch
    {
        OwnerKind.Tenant => ChangeNotice.Of(new TenantId(Id), AllTopics | Topics.Scripts),
        OwnerKind.Domain => ChangeNotice.OfDomain(Name, AllTopics),
        _ => ChangeNotice.OfAddress(Name, AllTopics).And(ChangeNotice.Of(new AccountId(Id), Topics.Scripts)),
    };
}

/// <summary>The result of importing or restoring one setting.</summary>
/// <param name="Problem">Why it was not applied, or null if it was.</param>
internal sealed record SettingNote(string Owner, string Setting, string? Problem);
