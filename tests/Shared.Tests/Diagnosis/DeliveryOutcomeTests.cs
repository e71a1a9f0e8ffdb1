using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Tracing;
using Xunit;

namespace MailCluster.Shared.Tests.Diagnosis;

public sealed class DeliveryOutcomeTests
{
    private const string ToFar = "forwarded to <a@far.test>: ";

    [Theory]
    [InlineData("Delivered", "Waiting=queued", "Delivered=", "Fetched=", "Removed=")]
    [InlineData("Delivered", "Delivered=", "Waiting=queued")]
    [InlineData("Junk", "Waiting=junk: blocked", "Delivered=")]
    [InlineData("Delivered", "Waiting=not junk: allowed", "Delivered=")]
    [InlineData("Quarantined", "Waiting=quarantined: blocked", "Waiting=queued")]
    [InlineData("Queued", "Waiting=quarantined: blocked", "Waiting=released from the quarantine")]
    [InlineData("Discarded", "Waiting=quarantined: blocked", "Removed=deleted from the quarantine")]
    [InlineData("Discarded", "Removed=sieve: discarded", "Waiting=queued")]
    [InlineData("Bounced", "Waiting=451", "Returned=550")]
    [InlineData("Quarantined", $"Returned={ToFar}550", $"Waiting={ToFar}quarantined: not bounced")]
    [InlineData("Delivered Queued", "Delivered=", $"Waiting={ToFar}451")]
    [InlineData("Deferred", "Refused=451 4.7.1 Greylisted")]
    [InlineData("Refused", "Refused=550 5.1.1 User unknown")]
    public void The_steps_of_a_recipient_give_one_outcome_for_each_copy(string outcomes, params string[] steps)
    {
        TraceEvent[] events =
        [
            .. steps.Select(step => step.Split('=')).Select(step =>
                new TraceEvent(default, Enum.Parse<TraceKind>(step[0]), Recipient: "ann@a.test", Reason: step[1])),
        ];

        Assert.Equal(outcomes, string.Join(' ', DeliveryOutcomes.Of(events).Select(copy => copy.Outcome)));
    }
}
