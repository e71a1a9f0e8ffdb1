using System.Text;
using Xunit;

namespace MailCluster.Remote.Tests.Signing;

public sealed class ForwardLoopTests
{
    private const string Alias = "info@example.test";
    private readonly SigningRun _run = new();

    [Theory]
    [InlineData("Delivered-To: info@example.test\r\nSubject: x\r\n\r\n", true)]
    [InlineData("Received: from a\r\n\tby b\r\ndelivered-to :\r\n <Info@EXAMPLE.test> \r\n\r\n", true)]
    [InlineData("Subject: x\nDelivered-To: info@example.test", true)]
    [InlineData("Delivered-To: bob@example.test\r\nDelivered-To: info@example.test\r\n\r\n", true)]
    [InlineData("Delivered-To: bob@example.test\r\n\r\n", false)]
    [InlineData("Subject: x\r\n Delivered-To: info@example.test\r\n\r\n", false)]
    [InlineData("Subject: x\r\n\r\nDelivered-To: info@example.test\r\n", false)]
    [InlineData("X-Delivered-To: info@example.test\r\n\r\n", false)]
    [InlineData("Delivered-To: \r\n\r\n", false)]
    public async Task A_message_is_not_forwarded_by_the_same_address_again(string message, bool isLoop)
    {
        var forwarded = _run.Store(message) with { ForwardedBy = Alias };

        var text = await _run.PrepareAsync(forwarded, SigningRun.All);

        Assert.Equal(isLoop ? "5.4.6" : null, (text as OutgoingText.Unsuitable)?.Why.Status);
        // A message sent directly, without forwarding, is not a loop.
        Assert.IsType<OutgoingText.Ready>(
            await _run.PrepareAsync(forwarded with { ForwardedBy = null }, SigningRun.All));
    }

    [Theory]
    [InlineData(Alias, "Delivered-To: info@example.test\r\n")]
    [InlineData("info@exämple.test", "Delivered-To: info@xn--exmple-cua.test\r\n")]
    [InlineData("jörg@example.test", "")]
    // An earlier version stored only the domain.
    [InlineData("example.test", "")]
    [InlineData(null, "")]
    public async Task A_forwarded_copy_records_the_forwarding_address(string? forwardedBy, string field)
    {
        var transfer = _run.Store("Subject: x\r\n\r\nbody\r\n", sender: "");

        var plain = await _run.SendAsync(transfer, SigningRun.All);
        var copy = await _run.SendAsync(transfer with { ForwardedBy = forwardedBy }, SigningRun.All);

        Assert.Equal(field + Encoding.ASCII.GetString(plain), Encoding.ASCII.GetString(copy));
    }
}
