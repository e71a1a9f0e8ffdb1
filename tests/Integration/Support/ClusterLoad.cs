using System.Globalization;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// Runs SMTP senders and POP3 readers against all running nodes. They run at full speed during <see cref="Run"/>, and
/// for <see cref="Burst"/> more messages after it and after the start of a node. Then they slow down, so that a long
/// wait does not fill the CPU and the mailboxes.
/// </summary>
internal sealed class ClusterLoad
{
    private const int Burst = 300;

    private readonly object _gate = new();
    private readonly bool _slowsDown;
    private readonly NodeCluster _cluster;
    private readonly int _users;
    private readonly Ledger _ledger = new();
    private int _fullSpeedUntil = Burst;

    /// <param name="users">The number of users that get mail. The default is all of them.</param>
    /// <param name="slowsDown">If false, the clients slow down only while a node is starting.</param>
    public ClusterLoad(NodeCluster cluster, int seed, int? users = null, bool slowsDown = true)
    {
        _slowsDown = slowsDown;
        cluster.Started += () => SpeedUp(0);
        _users = users ?? cluster.Users;
        _cluster = cluster;
        Senders = new Senders((client, attempt) => WaitForNode(client + attempt), _ledger, _users, seed)
        {
            Pause = Pace,
        };
        Readers = new Readers(
            (client, attempt) =>
            {
                Pace();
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
        SpeedUp(messages);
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

    private void SpeedUp(int messages)
    {
        lock (_gate)
        {
            _fullSpeedUntil = _ledger.Acknowledged + messages + Burst;
            Monitor.PulseAll(_gate);
        }
    }

    private void Pace()
    {
        _cluster.PaceClient();
        lock (_gate)
        {
            if (_slowsDown && _ledger.Acknowledged > _fullSpeedUntil)
            {
                Monitor.Wait(_gate, Random.Shared.Next(1000, 3000));
            }
        }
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
