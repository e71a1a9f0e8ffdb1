using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Tests.Conformance;
using MailCluster.Shared;
using MailCluster.Testing.Cluster;
using Xunit;

namespace MailCluster.Frontend.Tests.RoundTrips;

public sealed class PreloadedMailboxTests
{
    [Theory]
    [InlineData("own read keep", true)]
    [InlineData("own write commit read keep", true)]
    [InlineData("own read lose own read keep", true)]
    [InlineData("own write read commit keep", false)]
    [InlineData("own read write commit keep", false)]
    [InlineData("own read keep write", false)]
    [InlineData("lose read own keep", false)]
    [InlineData("own read keep lose own", false)]
    [InlineData("own read lose own keep", false)]
    public void A_state_is_used_once_and_only_if_nobody_can_have_written_since_its_read(string steps, bool isUsed)
    {
        var (owners, writes, mailbox) = (new ScriptedHomes(default), new OutstandingWrites(), new MailboxId(7));
        var preloaded = new PreloadedMailboxes(owners, writes, new ManualTime());
        var (keep, epoch) = (default(Action<MailboxImage>), 0);
        var actions = new Dictionary<string, Action>
        {
            ["own"] = () => owners.Here(mailbox, ++epoch),
            ["lose"] = () => owners.Moving(mailbox, ++epoch),
            ["write"] = () => writes.Begin(mailbox),
            ["commit"] = () => writes.End(mailbox),
            ["read"] = () => keep = preloaded.BeginRead(),
            ["keep"] = () => keep!(new(mailbox, default, default, default, [], [])),
        };
        Array.ForEach(steps.Split(' '), step => actions[step]());

        Assert.Equal(isUsed, preloaded.Take(mailbox) is not null);
        Assert.Null(preloaded.Take(mailbox));
    }
}
