using MailCluster.Admin.Access.Audit;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the section "Audit".</summary>
internal static class AuditOptions
{
    public static AuditLimits Read(OptionReader reader) => new(
        reader.Duration("KeepFor", AuditLimits.Default.KeepFor, TimeSpan.FromDays(1), TimeSpan.FromDays(3650),
            "How long entries are kept. The default covers a yearly review. Entries name users, also erased ones."),
        reader.Number("MaxEntriesPerTenant", AuditLimits.Default.PerTenantMax, 1000, int.MaxValue,
            "The maximum number of entries of each tenant, and of the host itself. The oldest are deleted first. One "
            + "tenant's changes never displace another's entries. Mailbox users' changes are counted separately."));
}
