using MailCluster.Shared.Learning;

namespace MailCluster.Shared.Tests.Learning;

internal static class SampleLessons
{
    public const int LessonsMin = 100;

    public static readonly JunkReader Bystander = new(new(99), new(99));

    public static JunkSample[] Honest() =>
        [.. Enumerable.Range(1, 3).SelectMany(user => Lessons(user, true, 60).Concat(Lessons(user, false, 60)))];

    /// <summary>Each message has 20 of 300 common words, and 20 of the 200 words of its kind.</summary>
    public static IEnumerable<JunkSample> Lessons(int user, bool isJunk, int count)
    {
        var random = new Random((user * 2) + (isJunk ? 1 : 0));
        return Enumerable.Range(0, count).Select(_ => new JunkSample(new(new(user), new(user)), isJunk,
        [
            .. Enumerable.Range(0, 40)
                .Select(at => (uint)(at < 20 ? random.Next(300) : (isJunk ? 1000 : 2000) + random.Next(200)))
                .Distinct().Order(),
        ]));
    }
}
