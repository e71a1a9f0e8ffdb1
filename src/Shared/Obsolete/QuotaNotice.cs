using System.Globalization;
using System.Text;
using MailCluster.Shared.Smtp;

namespace MailCluster.Shared.Mailboxes;

/// <summary>Writes the message that warns a user of a nearly full mailbox, as version 0.3.0 did.</summary>
[Obsolete("Use MailCluster.Actors.Mailboxes.QuotaNotice and MailCluster.Shared.Mailboxes.StorageText.")]
public static class QuotaNotice
{
    public static byte[] Write(string address, BodyId body, long used, long storage, DateTimeOffset now)
    {
        var domain = address[(address.LastIndexOf('@') + 1)..];
        var percent = Percent(used, storage).ToString(CultureInfo.InvariantCulture);
        var text = $"""
            Return-Path: <>
            Date: {TraceHeaders.DateText(now)}
            From: <postmaster@{domain}>
            To: <{address}>
            Subject: Your mailbox is {percent} % full
            Message-ID: <quota.{body.Value:X}.{now.ToUnixTimeMilliseconds():X}@{domain}>
            Auto-Submitted: auto-generated
            MIME-Version: 1.0
            Content-Type: text/plain; charset=utf-8
            Content-Transfer-Encoding: 8bit

            The mailbox {address}
            holds {Size(used)} of the {Size(storage)} that it may hold ({percent} %).

            When it is full, new mail to it is refused. To make room, delete
            messages that you no longer need; it counts at once.

            """;
        return Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\r\n"));
    }

    public static long Percent(long used, long storage) => StorageText.Percent(used, storage);

    public static string Size(long octets) => StorageText.Size(octets);
}
