using System.Globalization;
using System.Text.RegularExpressions;
using MailKit;

namespace MailCluster.Import.Imap;

/// <summary>How an import treats the rate limits of the old server.</summary>
internal sealed record ImapLimits
{
    /// <summary>Gmail suspends an account after 2,500 MB a day, and the user's own clients need a share.</summary>
    public const long GmailDailyBytes = 2_000_000_000;

    /// <summary>The bytes to download from one account in 24 hours. Null limits only Gmail, and 0 nothing.</summary>
    public long? DailyBytes { get; init; }

    /// <summary>The longest total wait for one request. The default outlasts a daily limit.</summary>
    public TimeSpan WaitMax { get; init; } = TimeSpan.FromHours(26);

    /// <summary>Tells the administrator about a wait.</summary>
    public Action<string>? Notify { get; init; }

    /// <summary>Set inside a node, where the server is a tenant's choice.</summary>
    public IImapGuard? Guard { get; init; }
}

/// <summary>
/// Decides how long to wait when the old server throttles an account, and counts the downloaded bytes. There are no
/// standard response codes for throttling, so the texts of Microsoft 365 and Gmail are recognized.
/// </summary>
internal sealed partial class ImapPacing(TimeProvider time, IImapGuard? guard = null) : IProtocolLogger
{
    private const string NotConnected = "authenticated but not connected";
    private const int BackoffMillisecondsMin = 1000;
    private const int BusyWaitsMax = 8;
    private const int NotConnectedWaitsMax = 3;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private DateTimeOffset _dayEnd = time.GetUtcNow() + Day;
    private long _bytes;

    public IAuthenticationSecretDetector? AuthenticationSecretDetector { get; set; }

    /// <summary>The downloads of the current day. An import that runs in turns carries them over.</summary>
    public (DateTimeOffset End, long Bytes) Downloads
    {
        get => (_dayEnd, _bytes);
        set => (_dayEnd, _bytes) = value;
    }

    /// <summary>True if the fault is about the session or the account, and not about a message or a folder.</summary>
    public static bool IsTemporary(Exception fault) => IsTokenExpired(fault) || DelayAfter(fault, 0) is not null;

    public static bool IsTokenExpired(Exception fault) =>
        fault is CommandException or ProtocolException && Expired().IsMatch(fault.Message);

    /// <summary>Microsoft 365 reports missing permissions and overload with the same text.</summary>
    public static string HintFor(Exception fault) =>
        !fault.Message.Contains(NotConnected, StringComparison.Ordinal) ? ""
        : " Check that IMAP is enabled for the mailbox, and that the application has access to it"
            + " (New-ServicePrincipal, Add-MailboxPermission).";

    /// <summary>Returns null if the server does not ask for a wait, or has done so too often.</summary>
    /// <param name="waits">The number of earlier waits for this request.</param>
    public static TimeSpan? DelayAfter(Exception fault, int waits)
    {
        if (fault is not (CommandException or ProtocolException or MailKit.Security.AuthenticationException))
        {
            return null;
        }

        var text = fault.Message;
        if (Backoff().Match(text) is { Success: true } backoff)
        {
            var suggested = int.Parse(backoff.Groups[1].Value, CultureInfo.InvariantCulture);
            return TimeSpan.FromMilliseconds(Math.Max(suggested, BackoffMillisecondsMin));
        }

        if (DailyLimit().IsMatch(text))
        {
            return TimeSpan.FromHours(1);
        }

        // These waits double each time.
        if (Busy().IsMatch(text) && waits < BusyWaitsMax)
        {
            return TimeSpan.FromSeconds(2 << waits);
        }

        if (text.Contains(NotConnected, StringComparison.Ordinal) && waits < NotConnectedWaitsMax)
        {
            return TimeSpan.FromSeconds(1 << waits);
        }

        return null;
    }

    /// <summary>Returns the time until more may be downloaded, or null if the day's limit is not reached.</summary>
    public TimeSpan? DelayFor(long dailyBytes)
    {
        var now = time.GetUtcNow();
        if (now >= _dayEnd)
        {
            _dayEnd = now + Day;
            _bytes = 0;
        }

        return dailyBytes > 0 && _bytes >= dailyBytes ? _dayEnd - now : null;
    }

    public void LogServer(byte[] buffer, int offset, int count)
    {
        _bytes += count;
        guard?.Inspect(buffer.AsSpan(offset, count));
    }

    public void LogClient(byte[] buffer, int offset, int count) => guard?.NoteCommand();

    public void LogConnect(Uri uri)
    {
    }

    /// <summary>Each connection disposes of its logger, but the count goes on.</summary>
    public void Dispose()
    {
    }

    [GeneratedRegex(@"Suggested Backoff Time: ([0-9]{1,9}) milliseconds")]
    private static partial Regex Backoff();

    [GeneratedRegex("exceeded command or bandwidth limits|exceeded bandwidth limits")]
    private static partial Regex DailyLimit();

    [GeneratedRegex(@"Request is throttled|\[THROTTLED\]|Server Unavailable|Too many simultaneous connections")]
    private static partial Regex Busy();

    [GeneratedRegex("AccessTokenExpired|Session invalidated|Session expired")]
    private static partial Regex Expired();
}
