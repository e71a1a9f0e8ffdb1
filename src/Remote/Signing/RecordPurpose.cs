namespace MailCluster.Remote.Signing;

/// <summary>The values of <see cref="ZoneRecords.Purpose"/>. The admin API sends them, so they must stay.</summary>
internal static class RecordPurpose
{
    public const string Mx = "MX";
    public const string Dkim = "DKIM";
    public const string Dmarc = "DMARC";
    public const string MtaSts = "MTA-STS";
    public const string TlsReports = "TLS reports";
    public const string Spf = "SPF";
    public const string MtaStsPolicy = "MTA-STS policy";
    public const string ThunderbirdSetup = "Thunderbird setup";
    public const string OutlookSetup = "Outlook setup";
    public const string ImapSetup = "IMAP setup";
    public const string Pop3Setup = "POP3 setup";
    public const string CalendarSetup = "Calendar setup";
    public const string ContactsSetup = "Contacts setup";
    public const string JmapSetup = "JMAP setup";
    public const string SmtpSetup = "SMTP setup";
}
