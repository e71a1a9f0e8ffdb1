using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters.Learning;

public sealed class RetractionWireTests
{
    [Fact]
    public void Retraction_reaches_a_new_node_and_is_no_lesson_for_the_previous_release()
    {
        var sent = ChangeWire.Write(new MailboxChange.Put(new(2), []) { Lesson = LessonKind.Retraction }, []);

        var (received, _) = ChangeWire.Read(sent)!.Value;

        Assert.Equal(LessonKind.Retraction, received.Lesson);
        Assert.Equal(0u, sent.Put.Lesson);
    }
}
