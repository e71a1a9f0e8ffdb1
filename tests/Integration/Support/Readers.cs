using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// Runs one POP3 client per mailbox. Until it is stopped, each repeatedly logs in, reads, deletes some messages and
/// quits.
/// </summary>
internal sealed class Readers(NodeChoice nodes, Ledger ledger, int users, int seed)
{
    private readonly List<Thread> _threads = [];
    private readonly ConcurrentQueue<string> _faults = new();
    private readonly ConcurrentDictionary<string, int> _failures = new();
    private volatile bool _stopped;
    private int _sessions;
    private int _failed;
    private int _refused;

    /// <summary>
    /// If true, a client downloads whole messages with RETR, and deletes whatever it has received, as real ones do.
    /// </summary>
    public bool Downloads { get; init; }

    /// <summary>The number of messages that a client asked for, and did not get.</summary>
    public int Refused => Volatile.Read(ref _refused);

    /// <summary>The number of sessions that ran from login to a successful QUIT.</summary>
    public int Sessions => Volatile.Read(ref _sessions);

    /// <summary>The number of sessions that got -ERR or lost their connection after login.</summary>
    public int Failed => Volatile.Read(ref _failed);

    /// <summary>The errors of the failed sessions, with their counts.</summary>
    public string Failures => string.Join('\n', _failures.OrderByDescending(one => one.Value)
        .Select(one => string.Create(CultureInfo.InvariantCulture, $"{one.Value} x {one.Key}")));

    public void Start()
    {
        for (int user = 1; user <= users; user++)
        {
            int number = user;
            Thread thread = new(() => Guarded(number)) { IsBackground = true };
            _threads.Add(thread);
            thread.Start();
        }
    }

    public void Stop()
    {
        _stopped = true;
        foreach (Thread thread in _threads)
        {
            Assert.True(thread.Join(TimeSpan.FromSeconds(90)), "A reader hangs.");
        }

        Assert.Empty(_faults);
    }

    private void Guarded(int user)
    {
        Random random = new(unchecked((seed * 131) ^ user));
        try
        {
            for (int attempt = 0; !_stopped && nodes(user, attempt) is { } node; attempt++)
            {
                if (!Visit(node, user, random))
                {
                    ClientPause.BeforeRetry();
                }
            }
        }
        catch (Exception exception)
        {
            _faults.Enqueue(exception.Message);
        }
    }

    /// <summary>Returns true if the session succeeded and found mail.</summary>
    private bool Visit(Node node, int user, Random random)
    {
        bool isIn = false;
        string heard = "";
        try
        {
            using Dialogue dialogue = Dialogue.Connect(node.Pop3);
            if (!dialogue.ReadReply().StartsWith("+OK", StringComparison.Ordinal)
                || !dialogue.Ask($"USER {Node.User(user)}").StartsWith("+OK", StringComparison.Ordinal)
                || !dialogue.Ask($"PASS {Node.Password(user)}").StartsWith("+OK", StringComparison.Ordinal))
            {
                // The node refuses the login if it is shutting down or the mailbox has no owner at the moment.
                return false;
            }

            isIn = true;
            int count = int.Parse(dialogue.Ask("STAT", "+OK").Split(' ')[1], CultureInfo.InvariantCulture);
            heard = Remove(dialogue, user, count, random);
            if (heard.StartsWith("+OK", StringComparison.Ordinal))
            {
                Interlocked.Increment(ref _sessions);
                return count > 0;
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            // This counts as a failure below if the client had logged in.
            heard = exception.Message;
        }

        if (isIn)
        {
            Interlocked.Increment(ref _failed);
            _failures.AddOrUpdate(heard.Trim(), 1, static (_, count) => count + 1);
        }

        return false;
    }

    /// <summary>Deletes some messages and returns the reply to QUIT.</summary>
    private string Remove(Dialogue dialogue, int user, int count, Random random)
    {
        List<string> ids = [];
        for (int number = 1; number <= Math.Min(count, 20); number++)
        {
            if (random.Next(2) != 0)
            {
                continue;
            }

            string text = number.ToString(CultureInfo.InvariantCulture);
            if (!dialogue.Ask(Downloads ? $"RETR {text}" : $"TOP {text} 0").StartsWith("+OK", StringComparison.Ordinal))
            {
                Interlocked.Increment(ref _refused);
                continue;
            }

            string message = System.Text.Encoding.Latin1.GetString(dialogue.ReadMultiline());
            string id = Ledger.IdOf(message);
            bool isWhole = message.EndsWith($"{id} 0123456789 0123456789\r\n", StringComparison.Ordinal);
            if (Downloads && !isWhole)
            {
                // The ledger does not learn of this removal, so it reports the message as lost.
                dialogue.Ask($"DELE {text}", "+OK");
            }
            else if (id.Length > 0)
            {
                dialogue.Ask($"DELE {text}", "+OK");
                ids.Add(id);
            }
        }

        ledger.Removing(user, ids);
        string reply = dialogue.Ask("QUIT");
        if (reply.StartsWith("+OK", StringComparison.Ordinal))
        {
            ledger.AcknowledgeRemoved(user, ids);
        }

        return reply;
    }
}
