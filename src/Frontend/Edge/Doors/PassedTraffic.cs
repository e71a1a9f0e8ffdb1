using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Fairness;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>
/// Charges one direction of a passed session to its user (invariant I20), and counts it for "top" and the metrics.
/// </summary>
internal sealed class PassedTraffic(
    ClientConnection client, WorkTurn turn, bool isFromClient, BusyUsers busy, DoorMetrics metrics)
{
    /// <summary>About a millisecond of copying. The thread may be one that serves many sockets.</summary>
    private const int YieldAfterBytes = 512 * 1024;

    private int _sinceYield;

    /// <summary>Waits for the user's turn, and then writes.</summary>
    /// <param name="commands">1 if the bytes begin a request. The commands themselves are not parsed.</param>
    public async ValueTask CopyAsync(
        ReadOnlyMemory<byte> data, int commands, Func<ReadOnlyMemory<byte>, ValueTask> write)
    {
        var traffic = isFromClient ? new Traffic(0, data.Length) : new Traffic(data.Length, 0);
        turn.AddOctets(traffic.Sent, traffic.Received);
        _sinceYield += data.Length;
        if (!turn.TryContinue() || _sinceYield >= YieldAfterBytes)
        {
            _sinceYield = 0;
            await turn.WaitAsync().ConfigureAwait(false);
        }

        var start = turn.Time.GetTimestamp();
        var writing = StartWriting(data, write);
        var duration = turn.Time.GetElapsedTime(start);
        busy.Add(client.LastUser!, client.LoginAddress, commands, hasFailed: false, duration, traffic);
        metrics.Copied(isFromClient, data.Length);
        await writing.ConfigureAwait(false);
    }

    /// <summary>The turn ends before the wait for a slow reader.</summary>
    private ValueTask StartWriting(ReadOnlyMemory<byte> data, Func<ReadOnlyMemory<byte>, ValueTask> write)
    {
        var outer = WorkMeter.SetSession(turn);
        try
        {
            return write(data);
        }
        finally
        {
            turn.Release();
            _ = WorkMeter.SetSession(outer);
        }
    }
}
