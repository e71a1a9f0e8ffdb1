using System.Globalization;
using System.Net.Sockets;
using MailCluster.Actors.Storage;
using MailCluster.Remote.OAuth;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;

namespace MailCluster.Import.Imap;

/// <summary>
/// Runs the requests of an <see cref="ImapAccount"/>. If the connection breaks, a request is retried on a new one for
/// up to a minute. If the server throttles the account, the request waits. A failure that remains becomes a
/// <see cref="SourceFault"/> with a text for the administrator.
/// </summary>
internal sealed class ImapRetries(
    ImapServer server, ImapCredentials login, ImapConnection connection, ImapPacing pacing, ImapLimits limits,
    TimeProvider time)
{
    private const string ResumeHint = " Run the import again later; it resumes where it stopped.";

    private static readonly TimeSpan RetryTimeMax = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryPauseMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryPauseMax = TimeSpan.FromSeconds(5);

    /// <summary>Returns whether the server has refused one command or folder, so that a retry would not help.</summary>
    public static bool IsRefusal(Exception fault) =>
        fault is CommandException or FolderNotFoundException or FolderNotOpenException
        && !ImapPacing.IsTemporary(fault);

    /// <summary>Runs a request on the connection. It is repeated after a reconnect or a wait.</summary>
    /// <exception cref="SourceFault">The server is unreachable or refuses the login.</exception>
    public async Task<T> RunAsync<T>(Func<ImapClient, Task<T>> ask, CancellationToken cancellationToken)
    {
        var dailyBytes = limits.DailyBytes ?? (connection.IsGmail ? ImapLimits.GmailDailyBytes : 0);
        if (pacing.DelayFor(dailyBytes) is { } restOfDay)
        {
            await WaitAsync(restOfDay, total: restOfDay, "The daily download limit is reached.", cancellationToken);
        }

        var throttleCount = 0;
        var throttledTime = TimeSpan.Zero;
        var retryPause = RetryPauseMin;
        long? failingSince = null;
        while (true)
        {
            try
            {
                return await TryAsync(ask, cancellationToken);
            }
            catch (Exception) when (limits.Guard?.Fault is { } violation)
            {
                connection.Close();
                throw violation;
            }
            catch (Exception fault) when (ImapPacing.DelayAfter(fault, throttleCount) is { } delay)
            {
                throttleCount++;
                throttledTime += delay;
                failingSince = null;
                await WaitAsync(delay, throttledTime, fault.Message + ImapPacing.HintFor(fault), cancellationToken);
            }
            catch (Exception fault) when (MayRetry(fault, failingSince))
            {
                failingSince ??= time.GetTimestamp();
                login.Failed(fault);
                connection.Close();
                await Task.Delay(retryPause, time, cancellationToken);
                retryPause = retryPause * 2 < RetryPauseMax ? retryPause * 2 : RetryPauseMax;
            }
            catch (Exception fault) when (Explain(fault) is { } explanation)
            {
                throw new SourceFault(explanation, fault);
            }
            catch (Exception fault) when (limits.Guard is not null && IsOfParser(fault))
            {
                throw new SourceFault($"{server} sent an answer that cannot be read.", fault);
            }
        }
    }

    private static bool IsOfConnection(Exception fault) =>
        fault is IOException or SocketException or TimeoutException or ProtocolException or ServiceNotConnectedException
            or ServiceNotAuthenticatedException;

    /// <summary>MailKit has no single exception for the answers that it does not expect.</summary>
    private static bool IsOfParser(Exception fault) =>
        fault is not (OperationCanceledException or SourceFault or FolderFault or StoreUnavailableException);

    private async Task<T> TryAsync<T>(Func<ImapClient, Task<T>> ask, CancellationToken cancellationToken)
    {
        limits.Guard?.BeginRequest();
        try
        {
            var client = await connection.OpenAsync(cancellationToken);
            return await ask(client);
        }
        finally
        {
            limits.Guard?.EndRequest();
        }
    }

    /// <param name="failingSince">The time of the request's first failure, or null if this is the first.</param>
    private bool MayRetry(Exception fault, long? failingSince)
    {
        if (failingSince is { } since && time.GetElapsedTime(since) >= RetryTimeMax)
        {
            return false;
        }

        if (fault is OAuthException { IsTemporary: true })
        {
            return true;
        }

        // If no login has worked yet, the address or the credentials are probably wrong.
        if (!connection.HasLoggedIn)
        {
            return false;
        }

        // Throttling gets here only after its own waits are used up.
        if (ImapPacing.DelayAfter(fault, waits: 0) is not null)
        {
            return false;
        }

        // A provider bans an address that repeats a wrong password, and all tenants share that of the node.
        if (fault is AuthenticationException && limits.Guard is not null)
        {
            return false;
        }

        // Login failures are retried too: a restarting server may accept connections before logins work.
        return IsOfConnection(fault) || fault is AuthenticationException || ImapPacing.IsTokenExpired(fault);
    }

    /// <summary>Returns the text for the administrator, or null if the old server has not caused the fault.</summary>
    private string? Explain(Exception fault)
    {
        switch (fault)
        {
            case AuthenticationException:
                return $"{server} refused the login of {login.User}: {fault.Message}{ImapPacing.HintFor(fault)}";
            case OAuthException:
                return $"There is no access token for {login.User}: {fault.Message}";
            case SslHandshakeException:
                return $"The certificate of {server} cannot be verified, or that port does not use TLS. "
                    + "Use --insecure to accept any certificate.";
        }

        if (IsOfConnection(fault) || IsRefusal(fault) || ImapPacing.IsTemporary(fault))
        {
            var resumeHint = connection.HasLoggedIn ? ResumeHint : "";
            return $"{server} cannot be read: {fault.Message}{ImapPacing.HintFor(fault)}{resumeHint}";
        }

        return null;
    }

    /// <summary>Closes the connection, tells the administrator about the throttling, and waits.</summary>
    /// <param name="total">All waits for this request, including this one.</param>
    private async Task WaitAsync(TimeSpan delay, TimeSpan total, string reason, CancellationToken cancellationToken)
    {
        connection.Close();
        var message = $"{login.User} at {server} is throttled: {reason}";
        var text = string.Concat(message.Where(static c => !char.IsControl(c)));
        if (total > limits.WaitMax)
        {
            throw new SourceFault(text + ResumeHint) { RetryAfter = delay };
        }

        limits.Notify?.Invoke(string.Create(
            CultureInfo.InvariantCulture,
            $"{text} Waiting until {time.GetUtcNow() + delay:yyyy-MM-dd HH:mm:ss} UTC."));
        await Task.Delay(delay, time, cancellationToken);
    }
}
