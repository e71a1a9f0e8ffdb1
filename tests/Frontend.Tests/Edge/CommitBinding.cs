using System.Buffers;
using System.Text;
using System.Threading.Channels;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Shared;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>
/// A listener with a one-command protocol. Each line starts a commit, and the test supplies the reply.
/// </summary>
internal sealed record CommitBinding(BindingEdge Edge) : MailBinding(Edge)
{
    public const string Greeting = "ready\r\n";
    public const string LastLine = "over\r\n";

    private readonly TaskCompletionSource _rested = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The result of the commit in progress.</summary>
    public TaskCompletionSource<string> Commit { get; private set; } = new();

    /// <summary>Receives an item for each commit that begins.</summary>
    public Channel<bool> Begun { get; } = Channel.CreateUnbounded<bool>();

    public CancellationToken Hurry { get; private set; }

    /// <summary>Completes when the connection is found to be idle.</summary>
    public Task Rested => _rested.Task;

    public int Rests { get; private set; }

    public override IProtocolDriver Open(ISessionTurns turns, EdgeServices services) => new Driver(this, turns);

    private sealed class Driver(CommitBinding binding, ISessionTurns turns) : IProtocolDriver
    {
        private bool _asks;

        public int LineOctetsMax => 100;

        public bool IsBusy => true;

        public long Commands => 0;

        public long Messages => 0;

        public long ProtocolErrors => 0;

        public void Start(ConnectionSlot slot, DateTimeOffset now) => Say(Greeting);

        public void Line(ReadOnlySpan<byte> line, DateTimeOffset now) => _asks = true;

        public void Fault(LineFault fault, DateTimeOffset now) => throw new NotSupportedException();

        public void TimedOut(ConnectionEndReason why) => Say(LastLine);

        public void Drain()
        {
        }

        public bool WriteReplies() => !_asks;

        public bool CarryOut()
        {
            if (!_asks)
            {
                return false;
            }

            _asks = false;
            turns.AskForCommit(
                stopWaiting =>
                {
                    binding.Hurry = stopWaiting;
                    var commit = binding.Commit = new();
                    binding.Begun.Writer.TryWrite(true);
                    return new ValueTask<string>(commit.Task);
                },
                Say);
            return true;
        }

        public void ReleaseIdleBuffers()
        {
            binding.Rests++;
            binding._rested.TrySetResult();
        }

        public void Abandon()
        {
        }

        private void Say(string text) => turns.Connection.Output.Write(Encoding.ASCII.GetBytes(text));
    }
}
