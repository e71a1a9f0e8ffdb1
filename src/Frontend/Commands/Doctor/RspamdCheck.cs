using MailCluster.Actors.JunkControl;
using MailCluster.Remote.Rspamd;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Checks that rspamd's controller answers, and that it can store what it learns.</summary>
internal static class RspamdCheck
{
    /// <summary>The default of min_learns in rspamd's statistic.conf.</summary>
    private const int LessonsMin = 200;

    public static async Task<Finding[]> RunAsync(JunkOptions options, CancellationToken cancellationToken)
    {
        if (options.RspamdUrl is not { } url)
        {
            return [];
        }

        using var client = new RspamdClient(url, options.RspamdPasswordFile);
        var subject = $"rspamd {url}";
        try
        {
            return await client.CanLearnAsync(cancellationToken)
                ? [Finding.Ok(subject, $"rspamd can learn. It uses its lessons from {LessonsMin} of each kind.")]
                : [Finding.Warning(
                    subject, "rspamd cannot store what it learns.",
                    "Start Redis, and name it in rspamd's configuration (see junk.md).")];
        }
        catch (RspamdException failure)
        {
            return
            [
                Finding.Warning(
                    subject, failure.Message, "Start rspamd, or correct Junk.Rspamd. Lessons wait until then."),
            ];
        }
    }
}
