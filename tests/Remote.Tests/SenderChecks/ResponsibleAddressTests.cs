using MailCluster.Remote.SenderChecks;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>Tests the purported responsible address (RFC 4407 §2) and Sender ID records (RFC 4406).</summary>
public sealed class ResponsibleAddressTests
{
    [Theory]
    [Trait("Requirement", "EX07-RFC-4406")]
    [InlineData("From: a@x.test", "from a@x.test")]
    [InlineData("From: a@x.test|Sender: b@x.test", "sender b@x.test")]
    [InlineData("From: a@x.test|Sender: ", "from a@x.test")]
    [InlineData("From: a@x.test|Sender: b@x.test|Sender: c@x.test", null)]
    [InlineData("From: a@x.test|From: b@x.test", null)]
    [InlineData("From: a@x.test, b@x.test", null)]
    [InlineData("From: a@x.test, b@x.test|Sender: b@x.test", "sender b@x.test")]
    [InlineData("From: a", null)]
    [InlineData("Subject: x", null)]
    [InlineData("Resent-From: r@x.test|Sender: b@x.test", "resent-from r@x.test")]
    [InlineData("Resent-From: r@x.test|Resent-Sender: s@x.test|Sender: b@x.test", "resent-sender s@x.test")]
    [InlineData("Resent-Sender: s@x.test|Received: x|Resent-From: r@x.test", "resent-sender s@x.test")]
    [InlineData("Resent-From: r@x.test|Received: x|Resent-Sender: s@x.test", "resent-from r@x.test")]
    [InlineData("Resent-From: r@x.test|Return-Path: x|Resent-Sender: s@x.test", "resent-from r@x.test")]
    [InlineData("Received: x|Resent-From: r@x.test|Resent-Sender: s@x.test", "resent-sender s@x.test")]
    [InlineData("Resent-From: |Received: x|Resent-Sender: s@x.test", "resent-sender s@x.test")]
    [InlineData("Resent-From: r@x.test, q@x.test|From: a@x.test", null)]
    public async Task The_responsible_address_is_chosen_by_RFC_4407(string fields, string? expected)
    {
        var message = new MemoryOctets(fields.Replace("|", "\r\n", StringComparison.Ordinal) + "\r\n\r\n");
        var head = await MessageHead.ReadAsync(message, 1024, TestContext.Current.CancellationToken);
        var address = ResponsibleAddress.Of(head!);
        Assert.Equal(expected, address is null ? null : $"{address.Field} {address.Address}");
    }

    [Theory]
    [Trait("Requirement", "EX07-RFC-4406")]
    [InlineData("v=spf1 -all", " -all")]
    [InlineData("spf2.0/pra ?all|v=spf1 -all", " ?all")]
    [InlineData("spf2.0/mfrom,PRA ?all", " ?all")]
    [InlineData("spf2.0/mfrom ?all|v=spf1 -all", "")]
    [InlineData("spf2.0/pra ?all|spf2.0/mfrom,pra -all", " ?all| -all")]
    public void Sender_id_records_are_preferred_over_spf_records(string records, string expected) =>
        Assert.Equal(expected, string.Join('|', SpfSelection.Of([.. records.Split('|')], SpfScope.ResponsibleAddress)));
}
