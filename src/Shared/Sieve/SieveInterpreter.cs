using MailCluster.Shared.Sieve.Running;

namespace MailCluster.Shared.Sieve;

/// <summary>Decides what to do with a message. It has no side effects, so a delivery can run it again.</summary>
internal static class SieveInterpreter
{
    /// <summary>
    /// Runs the scripts in order. The message goes on to the next script only if the one before it keeps the message,
    /// and it takes its flags and edited header along.
    /// </summary>
    public static SieveResult Run(ReadOnlySpan<SieveScript> scripts, SieveInput input)
    {
        var state = new SieveState(input);
        var decided = new ActionList();
        SieveAction.Store? keep = ActionCommands.Keep([], null);
        SieveError? error = null;
        for (var at = 0; at < scripts.Length && keep is not null && error is null; at++)
        {
            var (actions, marks) = (new ActionList(), state.Marks);
            var run = new ScriptRun(state, actions);
            try
            {
                run.Run(scripts[at]);
            }
            catch (SieveException fault)
            {
                (error, state.Marks) = (new(run.Current.Name, state.Line, fault.Message), marks);
            }

            if (state.Need is not null)
            {
                return new([], [], null, state.Need);
            }

            keep = error is null ? Collect(actions, state, decided) : keep;
        }

        if (keep is not null)
        {
            decided.Merge(keep);
        }

        return new([.. decided.Items], state.Marks, error, null);
    }

    /// <summary>Moves the actions of a script to the result, except for its keep, which is returned.</summary>
    private static SieveAction.Store? Collect(ActionList actions, SieveState state, ActionList decided)
    {
        var keep = actions.KeepsImplicitly ? ActionCommands.Keep(state.Flags, state.EditedHeader) : null;
        foreach (var action in actions.Items)
        {
            if (action is SieveAction.Store { IsKeep: true } explicitKeep)
            {
                (keep, state.Flags) = (explicitKeep, explicitKeep.Flags);
            }
            else
            {
                decided.Merge(action);
            }
        }

        return keep;
    }
}
