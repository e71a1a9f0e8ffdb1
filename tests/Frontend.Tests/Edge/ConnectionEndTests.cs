using System.IO.Pipelines;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared;
using MailCluster.Shared.Wire;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

public sealed class ConnectionEndTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_connection_keeps_its_buffers_until_the_store_has_stopped_writing_into_them(bool isFailure)
    {
        var services = node.Node.Services;
        var connections = services.GetRequiredService<Connections>();
        var binding = EdgeEndpoints.Smtp(
            node.Node.Options.Smtp.Bindings[0], "mx.example.test", services.GetRequiredService<SaslOffer>(),
            canTls: false);
        var (transport, read) = (new Transport(), new TaskCompletionSource());

        var end = connections.EndAsync(
            connections.Begin(transport, binding), binding.Edge, ConnectionEndReason.ServerFault,
            new Driver(read.Task));

        Assert.False(transport.IsDisposed);
        _ = isFailure ? read.TrySetException(new IOException()) : read.TrySetResult();
        await end;
        Assert.True(transport.IsDisposed);
    }

    private sealed class Transport : DefaultConnectionContext, IDuplexPipe
    {
        private readonly Pipe _pipe = new();

        public Transport() => base.Transport = this;

        public bool IsDisposed { get; private set; }

        public PipeReader Input => _pipe.Reader;

        public PipeWriter Output => _pipe.Writer;

        public override ValueTask DisposeAsync()
        {
            IsDisposed = true;
            return base.DisposeAsync();
        }
    }

    /// <summary>A session that has ended while a read is still pending.</summary>
    private sealed class Driver(Task read) : IProtocolDriver
    {
        public Task WritingOutput => read;

        public int LineOctetsMax => 0;

        public bool IsBusy => true;

        public long Commands => 0;

        public long Messages => 0;

        public long ProtocolErrors => 0;

        public void Start(ConnectionSlot slot, DateTimeOffset now) => throw new NotSupportedException();

        public void Line(ReadOnlySpan<byte> line, DateTimeOffset now) => throw new NotSupportedException();

        public void Fault(LineFault fault, DateTimeOffset now) => throw new NotSupportedException();

        public void TimedOut(ConnectionEndReason why) => throw new NotSupportedException();

        public void Drain() => throw new NotSupportedException();

        public bool WriteReplies() => throw new NotSupportedException();

        public bool CarryOut() => throw new NotSupportedException();

        public void ReleaseIdleBuffers() => throw new NotSupportedException();

        public void Abandon() => throw new NotSupportedException();
    }
}
