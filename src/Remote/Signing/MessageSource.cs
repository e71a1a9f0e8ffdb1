using MailCluster.Shared;

namespace MailCluster.Remote.Signing;

/// <summary>What the queue knows about where a message came from. It decides which domain may sign.</summary>
/// <param name="Tenant">Who sends or forwards it; 0: no tenant (reports, trusted hosts, mail to SRS addresses).</param>
/// <param name="Sender">The reverse-path with which it leaves.</param>
/// <param name="IsForwarded">It was sent to an alias or an SRS address, which anybody can do.</param>
/// <param name="SubmittedBy">Address of the user who had logged in to send it; null: nobody had.</param>
internal readonly record struct MessageSource(TenantId Tenant, string Sender, bool IsForwarded, string? SubmittedBy);
