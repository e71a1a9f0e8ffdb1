using System.Globalization;
using MailCluster.Storage.Backups;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>Names the messages that a restore cannot read, in the terms of a mail client.</summary>
internal static class UnreadableText
{
    public static string OfSaved(string address, string? folder, SavedMessage message, string problem) =>
        $"{address}, {folder}, {Describe(message.Date, message.Octets)}, is not restored. {problem}";

    public static string OfPresent(string address, string? folder, PresentMessage message)
    {
        var place = message.IsDeleted ? "deleted as a notice" : FormattableString.Invariant($"UID {message.Uid}");
        return $"{address}, {folder ?? "a deleted folder"}, {place}, {Describe(message.Date, message.Octets)}, stays "
            + $"unreadable. {message.Damage!.Problem}";
    }

    private static string Describe(long date, uint octets) => string.Create(
        CultureInfo.InvariantCulture,
        $"received {DateTimeOffset.FromUnixTimeMilliseconds(date):yyyy-MM-dd HH:mm:ss} UTC, {octets} bytes");
}
