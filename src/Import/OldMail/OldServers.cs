using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Imap;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Remote.Routing;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Import.OldMail;

/// <summary>The only way from a node to an old IMAP server.</summary>
internal sealed class OldServers(
    OldMailOptions options, RouteOptions routes, IDnsLookup dns, StsHttpSource trust, OldMailFailureStore failures,
    WorkScheduler scheduler, NodePauses pauses, TimeProvider time)
{
    private const int HostLengthMax = 253;

    /// <summary>After a longer wait for a server that throttles, the import gives its slot to another.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);

    private readonly GuardedHttp _addresses = new(options, routes, dns, trust, time);

    /// <summary>Returns null unless the text is a host with a port that IMAP may use.</summary>
    public static ImapServer? Parse(string text) =>
        ImapServer.Parse(text, isChecked: true) is { Port: 143 or 993 or >= 1024, Host.Length: <= HostLengthMax } server
            ? server with { Host = Shared.Text.DomainName.ToAscii(server.Host.TrimEnd('.')) }
            : null;

    /// <summary>Runs work with the old account, and charges it to the user (invariant I20).</summary>
    /// <param name="isProven">The password has worked before, so the limits on failed logins do not apply.</param>
    public async Task<T> UseAsync<T>(
        AccountRecord user, OldMailLogin login, bool isProven, Func<ImapAccount, Task<T>> work)
    {
        var server = Parse(login.Server) ?? throw new OldMailFault(OldMailProblem.Unreachable);
        var turn = new WorkTurn(scheduler, new(user.Tenant, user.Id), new Payer(user.Throttle));
        var waits = new CommandWaits(pauses, time.GetTimestamp()) { Turn = turn };
        CommandWaits.Current = waits;
        try
        {
            var attempt = isProven ? null : new LoginAttempt(failures, options, user);
            using var guard = new OldServerGuard(server, options, _addresses, trust.TlsOptions(), attempt, time);
            using var account = new ImapAccount(
                server, new(server, login.User, login.Password, null), new() { WaitMax = WaitMax, Guard = guard },
                time);
            return await work(account);
        }
        finally
        {
            turn.Release();
            _ = waits.End();
        }
    }

    private sealed record Payer(Throttle? Throttle) : IThrottled;
}
