using MailCluster.Shared.Learning;
using Xunit;
using static MailCluster.Shared.Tests.Learning.SampleLessons;

namespace MailCluster.Shared.Tests.Learning;

public sealed class JunkTrainingTests
{
    [Fact]
    public void Fewer_lessons_than_the_minimum_give_no_model() =>
        Assert.Null(JunkTraining.Train([.. Lessons(1, true, 300), .. Lessons(2, false, LessonsMin - 1)], LessonsMin));

    [Fact]
    public void A_model_gives_the_same_scores_after_it_is_stored()
    {
        var model = JunkTraining.Train(Honest(), LessonsMin)!;

        var read = JunkModel.Read(model.Write())!;

        Assert.All(Lessons(9, true, 20), junk => Assert.InRange(read.Score(junk.Features, Bystander), 80, 100));
        Assert.All(
            Lessons(9, false, 20),
            one => Assert.Equal(model.Score(one.Features, Bystander), read.Score(one.Features, Bystander)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_user_who_gives_ten_times_as_many_wrong_lessons_changes_no_verdict(bool callsJunk)
    {
        var lies = Lessons(7, !callsJunk, 2000).Select(sample => sample with { IsJunk = callsJunk });

        var model = JunkTraining.Train([.. Honest(), .. lies], LessonsMin)!;

        Assert.All(Lessons(9, true, 50), junk => Assert.InRange(model.Score(junk.Features, Bystander), 80, 100));
        Assert.All(Lessons(9, false, 50), wanted => Assert.InRange(model.Score(wanted.Features, Bystander), 0, 20));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_tenant_that_spreads_wrong_lessons_over_many_users_changes_no_verdict(bool callsJunk)
    {
        var lies = Lessons(7, !callsJunk, 2000).Select(
            (sample, at) => new JunkSample(new(new(7), new(100 + (at % 100))), callsJunk, sample.Features));

        var model = JunkTraining.Train([.. Honest(), .. lies], LessonsMin)!;

        Assert.All(Lessons(9, true, 50), junk => Assert.InRange(model.Score(junk.Features, Bystander), 80, 100));
        Assert.All(Lessons(9, false, 50), wanted => Assert.InRange(model.Score(wanted.Features, Bystander), 0, 20));
    }

    [Fact]
    public void Copies_of_one_message_count_once_towards_the_minimum()
    {
        var copies =
            Enumerable.Range(1, LessonsMin).Select(user => new JunkSample(new(new(user), new(user)), true, [1]));

        Assert.Null(JunkTraining.Train([.. Honest().Where(sample => !sample.IsJunk), .. copies], LessonsMin));
    }

    [Fact]
    public void Words_that_only_the_users_of_one_tenant_call_junk_count_only_for_that_tenant()
    {
        uint[] rival = [.. Enumerable.Range(5000, 40).Select(word => (uint)word)];
        var lies = Enumerable.Range(100, 50).Select(
            user => new JunkSample(new(new(7), new(user)), true, [.. rival, (uint)(9000 + user)]));

        var model = JunkTraining.Train([.. Honest(), .. lies], LessonsMin)!;

        Assert.Equal(50, model.Score(rival, Bystander));
        Assert.InRange(model.Score(rival, new(new(7), new(1000))), 80, 100);
    }

    [Theory]
    [InlineData(LessonRules.MessagesMax, true)]
    [InlineData(LessonRules.MessagesMax + 1, false)]
    public void A_mass_move_is_no_lesson(int messages, bool isLesson) =>
        Assert.Equal(isLesson, LessonRules.OfCopy(FolderRole.Inbox, FolderRole.Junk, messages) == LessonKind.Junk);
}
