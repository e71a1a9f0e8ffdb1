namespace MailCluster.Actors.Runtime;

/// <summary>Operators filter logs by category, so a category does not change when its type moves.</summary>
internal static class LogCategories
{
    private static readonly (string Namespace, string Category)[] Prefixes =
    [
        ("MailCluster.Admin.", "MailCluster.Frontend.Admin."),
        ("MailCluster.Cluster.", "MailCluster.Frontend.Cluster."),
        ("MailCluster.Frontend.Edge.Diagnosis.", "MailCluster.Frontend.Edge.Insight."),
        ("MailCluster.Intake.JunkControl.", "MailCluster.Frontend.Edge.Policy."),
        ("MailCluster.Intake.MailIntake", "MailCluster.Frontend.Edge.EdgeServices"),
        ("MailCluster.Intake.SingleSignOn.", "MailCluster.Frontend.Admin."),
        ("MailCluster.Remote.BlockLists.", "MailCluster.Remote.Lists."),
        ("MailCluster.Remote.RelayDomains.", "MailCluster.Remote.Relay."),
    ];

    /// <summary>Returns null if the type logs under its full name.</summary>
    public static string? Released(Type type) => Prefixes
        .Where(prefix => type.FullName!.StartsWith(prefix.Namespace, StringComparison.Ordinal))
        .Select(prefix => prefix.Category + (prefix.Category.EndsWith('.') ? type.Name : "")).FirstOrDefault();
}
