using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Intake.JunkControl;
using MailCluster.Messages;
using MailCluster.Remote.Rspamd;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Learning;
using MailCluster.Storage.Stores.Learning;

namespace MailCluster.Admin.Learning;

/// <summary>Passes the queued lessons to the classifier and to rspamd. Neither waits for the other.</summary>
internal sealed class LessonJobs(
    JunkOptions options, LessonStore lessons, JunkModelStore models, JunkClassifier classifier, IBodyStore bodies,
    LearningMetrics metrics, TimeProvider time) : IDisposable
{
    private const int BatchLessons = 50;

    /// <summary>rspamd learns from text, which comes first. It gets no more of a message than this.</summary>
    private const int RspamdOctetsMax = 4 * 1024 * 1024;

    /// <summary>The pause after training is this many times as long as the training took.</summary>
    private const int TrainingPauseFactor = 20;

    private RspamdClient? _rspamd;
    private DateTimeOffset _nextTraining;

    private DateTimeOffset Due => time.GetUtcNow() - options.LessonDelay;

    public IEnumerable<Job> CreateJobs()
    {
        if (options.Learns)
        {
            yield return new("junk-lesson-limit", JobScope.Cluster, TimeSpan.FromMinutes(1), async (_, stop) =>
                JobStep.MoreIf(await lessons.TrimAsync(stop)));
        }

        if (options.Classifies)
        {
            yield return new("junk-training", JobScope.Cluster, options.PollInterval, (_, stop) => TrainAsync(stop));
        }

        if (options.RspamdUrl is { } url)
        {
            _rspamd = new(url, options.RspamdPasswordFile);
            yield return new("rspamd-lessons", JobScope.Cluster, options.PollInterval, (_, stop) => SendAsync(stop))
            {
                HasOutsideEffects = true,
            };
        }
    }

    public void Dispose() => _rspamd?.Dispose();

    private async Task<JobStep> TrainAsync(CancellationToken cancellationToken)
    {
        var (state, due) = (await models.ReadStateAsync(cancellationToken), Due);
        var unread = await lessons.ListUnreadAsync(due, BatchLessons, cancellationToken);
        foreach (var lesson in unread)
        {
            var features = await ReadAsync(lesson, JunkFeatures.OctetsMax, cancellationToken) is { } message
                ? await classifier.ReadFeaturesAsync(new HeldOctets(message), state.Seed, cancellationToken) : null;
            await lessons.SetFeaturesAsync(lesson, features, cancellationToken);
            metrics.Taught(features is null ? "none" : "classifier");
        }

        var started = time.GetUtcNow();
        if (started >= _nextTraining && FormattableString.Invariant(
            $"{options.LessonsMin} {(await lessons.CountAsync(due, cancellationToken)).Identity}") is var identity
            && identity != state.Lessons)
        {
            var model = JunkTraining.Train(await lessons.ListSamplesAsync(due, cancellationToken), options.LessonsMin);
            await models.SaveAsync(model, identity, cancellationToken);
            await classifier.LoadAsync(cancellationToken);
            _nextTraining = started + ((time.GetUtcNow() - started) * TrainingPauseFactor);
        }

        return JobStep.MoreIf(unread.Length == BatchLessons);
    }

    private async Task<JobStep> SendAsync(CancellationToken cancellationToken)
    {
        var unsent = await lessons.ListUnsentAsync(Due, BatchLessons, cancellationToken);
        foreach (var lesson in unsent)
        {
            var message = await ReadAsync(lesson, RspamdOctetsMax, cancellationToken);
            try
            {
                await (message is null ? Task.CompletedTask
                    : _rspamd!.LearnAsync(message, lesson.IsJunk, cancellationToken));
            }
            catch (RspamdException failure) when (failure.MayBeDueToMessage)
            {
                // The attempt counts against the message only if rspamd and its Redis work otherwise.
                if (!await _rspamd!.CanLearnAsync(cancellationToken))
                {
                    throw;
                }

                await lessons.SetSentAsync(lesson, isFinal: false, cancellationToken);
                continue;
            }

            await lessons.SetSentAsync(lesson, isFinal: true, cancellationToken);
            metrics.Taught(message is null ? "none" : "rspamd");
        }

        return JobStep.MoreIf(unsent.Length == BatchLessons);
    }

    /// <returns>Null if the message is gone.</returns>
    private async Task<byte[]?> ReadAsync(Lesson lesson, int octetsMax, CancellationToken cancellationToken)
    {
        var message = new byte[Math.Min(lesson.Octets, octetsMax)];
        try
        {
            var count = await bodies.ReadAsync(lesson.Body, 0, message, cancellationToken);
            return count == message.Length ? message : null;
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyDeleted() || failure.IsBodyLost())
        {
            return null;
        }
    }
}
