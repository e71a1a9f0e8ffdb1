using System.Diagnostics;
using System.Net.Sockets;
using MailCluster.Integration.Support;

namespace MailCluster.Integration.Failover;

/// <summary>Measures how long users wait for a delivery and a login.</summary>
internal static class WaitProbe
{
    /// <summary>More clients would mostly measure how they compete with the nodes for the CPU.</summary>
    private const int UsersMax = 6;

    /// <summary>Returns the time until each user has been served through each node. Clients retry.</summary>
    public static Task<TimeSpan> MeasureAsync(IEnumerable<Node> nodes, IEnumerable<int> users) => MeasureAsync(
        nodes, users,
        (node, user) => Until.True(() => IsServed(node, user), $"user {user} is served", state: node.LogForFailure));

    /// <summary>Serves the users until the task ends, and returns the longest wait. None may fail.</summary>
    public static async Task<TimeSpan> MeasureUntilAsync(IEnumerable<Node> nodes, IEnumerable<int> users, Task end)
    {
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(500));
        List<TimeSpan> waits = [];
        do
        {
            waits.Add(await MeasureAsync(nodes, users, Serve));
        }
        while (!end.IsCompleted && await pace.WaitForNextTickAsync());
        return waits.Max();
    }

    private static async Task<TimeSpan> MeasureAsync(
        IEnumerable<Node> nodes, IEnumerable<int> users, Action<Node, int> serve)
    {
        long started = Stopwatch.GetTimestamp();
        await Task.WhenAll(
            from node in nodes
            from user in users.Take(UsersMax)
            select Task.Factory.StartNew(() => serve(node, user), TaskCreationOptions.LongRunning));
        return Stopwatch.GetElapsedTime(started);
    }

    private static void Serve(Node node, int user)
    {
        node.Deliver(user, "Subject: probe\r\n\r\n");
        Dialogue.Pop3(node.Pop3, Node.User(user), Node.Password(user)).Dispose();
    }

    private static bool IsServed(Node node, int user)
    {
        try
        {
            Serve(node, user);
            return true;
        }
        catch (Exception thrown) when (thrown is IOException or SocketException or Xunit.Sdk.XunitException)
        {
            return false;
        }
    }
}
