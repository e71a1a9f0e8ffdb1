using System.Globalization;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Runs SMTP senders and POP3 readers against all running nodes.</summary>
internal sealed class ClusterLoad
{
    private readonly NodeCluster _cluster;
    private readonly int _users;
    private readonly Ledger _ledger = new();

    /// <param name="users">The number of users that get mail. The default is all of them.</param>
    public ClusterLoad(NodeCluster cluster, int seed, int? users = null)
    {
        _users = users ?? cluster.Users;
        _cluster = cluster;
        Senders = new Senders((client, attempt) => WaitForNode(client + attempt), _ledger, _users, seed)
        {
            Pause = cluster.PaceClient,
        };
        Readers = new Readers(
            (client, attempt) =>
            {
                cluster.PaceClient();
                return WaitForNode(client + attempt);
            },
            _ledger, _users / 2, seed);
        Senders.Start();
        Readers.Start();
    }

    public Senders Senders { get; }

    public Readers Readers { get; }

    public void Run(int messages)
    {
        int enough = _ledger.Acknowledged + messages;
        Until.True(
            () => _ledger.Acknowledged >= enough, $"{messages} more messages are acknowledged",
            TimeSpan.FromSeconds(90));
    }

    public void End(ITestOutputHelper output)
    {
        Senders.Stop();
        Readers.Stop();
        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{_ledger.Acknowledged} acknowledged, {Senders.Refused} refused, {Senders.Failed} transactions failed; "
                + $"{_ledger.Removed} removed in {Readers.Sessions} sessions, {Readers.Failed} of them failed"));
        output.WriteLine(Senders.Refusals);
        output.WriteLine(Readers.Failures);
        Assert.True(_ledger.Removed > 0, "Nothing was removed.");
        _cluster.WaitUntilDelivered();
        _ledger.AssertKept(_cluster.Any(0)!, _users);
    }

    /// <summary>Clients outlast a restart of all nodes. They stop if no node has been running for a minute.</summary>
    private Node? WaitForNode(int client)
    {
        using ManualResetEventSlim never = new(initialState: false, spinCount: 0);
        for (int waits = 0; _cluster.Any(client) is null && waits < 120; waits++)
        {
            never.Wait(TimeSpan.FromMilliseconds(500));
        }

        return _cluster.Any(client);
    }
}
