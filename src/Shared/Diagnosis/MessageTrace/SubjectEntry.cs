using MailCluster.Shared.Tracing;

namespace MailCluster.Shared.Diagnosis.MessageTrace;

/// <summary>
/// Stores a subject in the trace, for the tenant that has asked for it. It is an index entry, which earlier versions
/// never show. No search for a Message-ID finds it, because a stored id has no spaces.
/// </summary>
internal static class SubjectEntry
{
    private const string Prefix = "Subject: ";

    public static TraceEvent Of(BodyId message, TenantId tenant, string subject) =>
        new(default, TraceKind.MessageId, message, Octets: tenant.Value, Reason: Prefix + subject);

    public static TraceFilter FilterFor(BodyId message) =>
        new() { Kind = TraceKind.MessageId, Message = message, Reason = Prefix };

    public static (TenantId Tenant, string Subject) Read(TraceEvent entry) =>
        (new TenantId(entry.Octets), entry.Reason[Prefix.Length..]);
}
