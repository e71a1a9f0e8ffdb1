using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Authentication;
using System.Text;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// Simulates users who send outbound mail while the cluster's nodes start and stop. Each recipient gets only one
/// message, so the address identifies the message.
/// </summary>
internal sealed class OutboundSenders(NodeCluster cluster, string[] domains, int seed)
{
    private const int Clients = 4;
    private readonly ConcurrentDictionary<string, int> _accepted = new();
    private readonly ConcurrentQueue<string> _faults = new();
    private readonly List<Thread> _threads = [];
    private int _messages;
    private volatile bool _isStopped;

    /// <summary>Maps each recipient of an acknowledged message to the number of the user who sent it.</summary>
    public IReadOnlyDictionary<string, int> Accepted => _accepted;

    /// <summary>The number of messages that were acknowledged with 250.</summary>
    public int Messages => Volatile.Read(ref _messages);

    /// <summary>Replies that no node should give. Each one stopped a sender.</summary>
    public IReadOnlyCollection<string> Faults => _faults;

    public void Start()
    {
        for (int client = 0; client < Clients; client++)
        {
            int number = client;
            Thread thread = new(() => Run(number)) { IsBackground = true };
            _threads.Add(thread);
            thread.Start();
        }
    }

    public void Stop()
    {
        _isStopped = true;
        Assert.All(_threads, thread => Assert.True(thread.Join(TimeSpan.FromSeconds(90)), "A sender hangs."));
        Assert.Empty(_faults);
    }

    private void Run(int client)
    {
        Random random = new(unchecked((seed * 397) ^ client));
        int sent = 0;
        for (int attempt = 0; !_isStopped; attempt++)
        {
            try
            {
                int user = 1 + ((client + attempt) % cluster.Users);
                using Dialogue dialogue = Dialogue.Connect(
                    cluster.Any(client + attempt)!.Endpoint("submissions"), tls: true);
                Positive(dialogue.ReadReply());
                Positive(dialogue.Ask("EHLO client.example.test"));
                Positive(dialogue.Ask($"AUTH PLAIN {Submission.Words(user)}"));

                // Send a few messages, then switch to another user and another node.
                for (int left = 5; left > 0 && !_isStopped; left--)
                {
                    string name = string.Create(CultureInfo.InvariantCulture, $"c{client}m{sent++}");
                    string[] recipients =
                    [
                        .. Enumerable.Range(0, random.Next(1, 4)).Select(
                            index => $"{name}r{index}@{domains[random.Next(domains.Length)]}"),
                    ];
                    Send(dialogue, user, name, recipients);
                    cluster.PaceClient();
                }
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException or AuthenticationException)
            {
                // The node has stopped. The last message may or may not have been accepted, so it is not checked.
            }
            catch (Exception e)
            {
                // Record the unexpected reply or error instead of losing it with the thread.
                _faults.Enqueue(e.Message);
                return;
            }
        }
    }

    private void Send(Dialogue dialogue, int user, string name, string[] recipients)
    {
        List<string> commands =
        [
            $"MAIL FROM:<{Node.User(user)}>", .. recipients.Select(recipient => $"RCPT TO:<{recipient}>"), "DATA",
        ];
        commands.ForEach(command => Positive(dialogue.Ask(command)));
        dialogue.Send(Encoding.ASCII.GetBytes($"Subject: {name}\r\n\r\n{name}\r\n"));
        Positive(dialogue.Ask("."));
        foreach (string recipient in recipients)
        {
            _accepted[recipient] = user;
        }

        Interlocked.Increment(ref _messages);
    }

    /// <summary>Expects a positive reply. After a 4yz reply, the client starts over on another node.</summary>
    private static void Positive(string reply)
    {
        if (reply[0] == '4')
        {
            throw new IOException(reply);
        }

        Assert.True(reply[0] is '2' or '3', reply);
    }
}
