using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.ColdMail;

internal static class ColdSql
{
    /// <summary>The rule of <see cref="ColdAge.IsCold"/>, for the message "m".</summary>
    /// <param name="date">The parameter with <see cref="ColdAge.Date"/>.</param>
    /// <param name="number">The parameter with <see cref="ColdAge.Number"/>.</param>
    public static string IsCold(string date, string number) => $"(m.number < {number} OR m.internal_date < {date})";
}
