using System.CommandLine;
using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Admin.Filters.Learning;

/// <summary>The commands "junk lessons" and "junk learning".</summary>
internal static class LearningCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("junk", Lessons, Learning);

    private static Command Lessons(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("lessons", "Shows what the junk filters have learned from users") { json };
        command.SetExamples("junk lessons");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var view = await client.GetAsync("junk-control/learning", LearningJson.Default.LearningView, cancel);
            json.PrintOr(arguments, view, LearningJson.Default.LearningView, () => Show(terminal, view));
        });
    }

    private static void Show(Terminal terminal, LearningView view)
    {
        terminal.Line(view.Classifier == "off" ? "The classifier is off (Junk.Classifier)."
            : Invariant($"The classifier is {view.Classifier}. It has learned {view.JunkLessons} junk and ")
                + Invariant($"{view.WantedLessons} wanted messages, and needs {view.MinLessons} of each. ")
                + Invariant($"Lessons waiting: {view.WaitingLessons}"));
        if (view.Rescues is { } rescues)
        {
            terminal.Line(rescues.Describe());
        }

        terminal.Line(view.WaitingForRspamd is { } waiting ? Invariant($"Lessons waiting for rspamd: {waiting}")
            : "No lessons go to rspamd (Junk.Rspamd).");
        terminal.Line(view.KnownCorrespondents ? "Mail from known correspondents is not junk."
            : "Known correspondents are not trusted (Junk.KnownCorrespondents).");
    }

    private static Command Learning(Terminal terminal, AdminTarget target)
    {
        var tenant = new Argument<string>("tenant") { Description = "The tenant's name" };
        var state = new Argument<string>("state")
        {
            Description = "on or off. Without it, the command shows the setting", Arity = ArgumentArity.ZeroOrOne,
        }.AcceptOnlyFromAmong("on", "off");
        var json = JsonOption.ForObject(terminal);
        var command = new Command("learning", "Opts a tenant into or out of lessons and the classifier")
        {
            tenant, state, json,
        };
        command.SetExamples("junk learning 'Example Ltd' off");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var type = LearningJson.Default.TenantLearningView;
            var path = $"tenants/{AdminClient.Escape(arguments.GetRequiredValue(tenant))}/junk-learning";
            if (arguments.GetValue(state) is { } wanted)
            {
                var setting = new LearningSetting(wanted == "on");
                await client.SendAsync(HttpMethod.Put, path, setting, LearningJson.Default.LearningSetting, cancel);
            }

            var view = await client.GetAsync(path, type, cancel);
            json.PrintOr(arguments, view, type, () => terminal.Line(view.Enabled
                ? $"The tenant takes part in junk learning. {view.Rescues?.Describe()}".TrimEnd()
                : "The tenant's users teach no filter, and the classifier does not judge their mail."));
        });
    }
}
