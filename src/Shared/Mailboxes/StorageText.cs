using System.Globalization;

namespace MailCluster.Shared.Mailboxes;

/// <summary>Formats mailbox usage for people to read.</summary>
public static class StorageText
{
    private static readonly string[] Units = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

    /// <summary>Returns the percentage used. It is rounded down, so 100 means full.</summary>
    public static long Percent(long used, long storage) => storage == 0 ? 100 : (long)((Int128)used * 100 / storage);

    /// <summary>Formats a size in powers of 1024 with at most one decimal: "512 bytes", "1.5 GiB".</summary>
    public static string Size(long octets)
    {
        if (octets < 1024)
        {
            return string.Create(CultureInfo.InvariantCulture, $"{octets} bytes");
        }

        var size = octets / 1024.0;
        var unit = 0;
        while (size >= 1024)
        {
            size /= 1024;
            unit++;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{size:0.#} {Units[unit]}");
    }
}
