using MailCluster.Shared.Sieve.Running;

namespace MailCluster.Shared.Sieve;

/// <summary>The outcome of the first scripts of a run.</summary>
internal sealed record SieveProgress(int Scripts, SieveState State, ActionList Decided, SieveAction.Store Keep);

/// <summary>Decides what to do with a message. It has no side effects, so a delivery can run it again.</summary>
internal static class SieveInterpreter
{
    /// <summary>
    /// Runs the scripts in order. The message goes on to the next script only if the one before it keeps the message,
    /// and it takes its flags and edited header along. A finished script is not repeated when a later one needs data,
    /// so the later one cannot make it fail by using up a limit that they share (invariant I14).
    /// </summary>
    public static SieveResult Run(ReadOnlySpan<SieveScript> scripts, SieveInput input)
    {
        var (at, state, decided, first) = input.Progress ?? new(0, new(input), new(), ActionCommands.Keep([], null));
        input.Progress = null;
        SieveAction.Store? keep = first;
        SieveError? error = null;
        for (; at < scripts.Length && keep is not null && error is null; at++)
        {
            var (actions, before) = (new ActionList { Level = scripts[at].Level }, state);
            state = before.For(scripts[at].Level);
            var run = new ScriptRun(state, actions);
            try
            {
                run.Run(scripts[at]);
            }
            catch (SieveException fault)
            {
                (error, state.Marks) = (new(run.Current.Name, state.Line, fault.Message), before.Marks);
            }

            if (state.Need is not null)
            {
                input.Progress = new(at, before, decided, keep);
                return new([], [], null, state.Need);
            }

            keep = error is null ? Collect(actions, state, decided) : keep;
        }

        if (keep is not null)
        {
            decided.Merge(keep with { Level = SieveLevel.User });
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
