using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Receives a mailbox snapshot that another node sends in parts. The parts arrive on the link's thread. The reply with
/// the message count may arrive before or after any of them.
/// </summary>
internal sealed class IncomingMaildrop(ulong stream, NodePeer home, IActorRef end)
{
    private readonly Lock _gate = new();
    private int _messages = -1;
    private int _parts;

    public ulong Stream => stream;

    public NodePeer Home => home;

    public MaildropPartReader Reader { get; } = new();

    /// <summary>Records the message count from the reply. All parts may have arrived already.</summary>
    public void Expect(int messages)
    {
        lock (_gate)
        {
            _messages = messages;
            if (_parts == 0)
            {
                Reader.Expect(messages);
            }

            Look();
        }
    }

    /// <returns>The number of parts received so far, or 0 if no more are needed.</returns>
    public int Add(ReadOnlySpan<byte> part)
    {
        lock (_gate)
        {
            if (part.IsEmpty || !Reader.TryRead(part))
            {
                end.Refuse(AskFailure.Interrupted);
                return 0;
            }

            _parts++;
            return Look() ? 0 : _parts;
        }
    }

    public void Fail() => end.Refuse(AskFailure.Interrupted);

    private bool Look()
    {
        if (_messages < 0 || Reader.Count < _messages)
        {
            return false;
        }

        if (Reader.Count == _messages)
        {
            end.Answer(true);
        }
        else
        {
            end.Refuse(AskFailure.Failed);
        }

        return true;
    }
}
