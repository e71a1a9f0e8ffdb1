using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Options;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

public sealed class HandshakeTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Theory]
    [InlineData("140303000101")] // ChangeCipherSpec
    [InlineData("15030300020100")] // an alert
    [InlineData("170303000100")] // application data
    [InlineData("16030300040E000000")] // ServerHelloDone
    public Task A_first_record_that_is_not_a_hello_fails_the_handshake(string record) =>
        AssertFailsAsync(Convert.FromHexString(record));

    [Fact]
    public async Task A_truncated_hello_fails_the_handshake()
    {
        // The version, random, session id, one cipher suite, no compression, and the server name "a".
        byte[] hello = [3, 3, .. new byte[32], 0, 0, 2, 0xC0, 0x2F, 1, 0, 0, 10, 0, 0, 0, 6, 0, 4, 0, 0, 1, (byte)'a'];
        for (byte length = 0; length < hello.Length; length++)
        {
            await AssertFailsAsync([22, 3, 3, 0, (byte)(length + 4), 1, 0, 0, length, .. hello[..length]]);
        }
    }

    /// <summary>A server fault would be logged as an error, which a client must not be able to cause.</summary>
    private async Task AssertFailsAsync(byte[] record)
    {
        var client = new PipeClient(node, new CommitBinding(new BindingEdge(
            "tls", "smtp", [], BindingTls.Implicit, [], null, TimeSpan.FromHours(1), new ConnectionSlots(null))));

        await client.SendAsync(record);
        await client.FinishAsync();

        Assert.Equal(ConnectionEndReason.TlsFailed, await client.Ended);
    }
}
