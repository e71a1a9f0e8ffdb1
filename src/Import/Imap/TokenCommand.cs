using System.Diagnostics;
using MailCluster.Remote.OAuth;

namespace MailCluster.Import.Imap;

/// <summary>Gets an access token from a shell command, which runs again for each connection.</summary>
internal sealed class TokenCommand(string command, string user) : IAccessTokens
{
    public const string UserVariable = "MAILCLUSTER_IMPORT_USER";

    private const int OutputLengthMax = 64 * 1024;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    public async Task<string> GetAsync(string? refused, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", command]) { RedirectStandardOutput = true };
        start.Environment[UserVariable] = user;
        using var process = Process.Start(start)!;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Timeout);
        try
        {
            var output = new char[OutputLengthMax];
            var length = await process.StandardOutput.ReadBlockAsync(output, deadline.Token);
            if (length < output.Length)
            {
                await process.WaitForExitAsync(deadline.Token);
            }

            var token = new string(output, 0, length).Trim();
            return process is { HasExited: true, ExitCode: not 0 }
                ? throw new OAuthException($"--token-command failed with exit code {process.ExitCode}.")
                : length < output.Length && OAuthTokens.IsToken(token) && token[0] != '{' ? token
                : throw new OAuthException("--token-command must print one access token and nothing else.");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new OAuthException("--token-command did not finish within five minutes.");
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
