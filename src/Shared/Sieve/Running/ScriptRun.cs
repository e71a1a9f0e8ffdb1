using System.Collections.Immutable;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve.Running;

/// <summary>The control flow of one script and of the scripts that it includes (RFC 5228 §3, RFC 6609).</summary>
internal sealed class ScriptRun(SieveState state, ActionList actions)
{
    private readonly Dictionary<string, string> _globals = [];
    private readonly List<SieveScript> _running = [];
    private readonly List<SieveScript> _started = [];

    /// <summary>The loop that the last "break" names, or null for the innermost one.</summary>
    private string? _brokenLoop;

    private enum Flow
    {
        Continue,
        Break,
        Return,
        Stop,
    }

    /// <summary>After an error, the script that had it.</summary>
    public SieveScript Current => _running[^1];

    /// <returns>False if a command stopped all scripts, or if data is missing.</returns>
    public bool Run(SieveScript script)
    {
        _running.Add(script);
        _started.Add(script);
        var outer = actions.Persons;
        actions.Persons = script.Persons.IsEmpty ? outer : [.. outer.Union(script.Persons)];
        var variables = new SieveVariables(script.Extensions.Contains("variables"), _globals, state.Input.Work);
        var flow = RunBlock(
            script.Commands, new(variables, new(state, variables), new(state, variables, actions, script.Name)));
        actions.Persons = outer;
        _running.RemoveAt(_running.Count - 1);
        return flow != Flow.Stop;
    }

    private Flow RunBlock(ImmutableArray<SieveNode> block, Scope scope)
    {
        var hasBranched = false;
        foreach (var command in block)
        {
            state.Line = command.Line;
            state.Input.Work.Spend(50);
            var flow = Flow.Continue;
            if (command.Fault is not null || command.Name is not ("if" or "elsif" or "else"))
            {
                flow = RunCommand(command, scope);
            }
            else if (command.Name == "if" || !hasBranched)
            {
                hasBranched = command.Name == "else" || scope.Tests.Evaluate(command.Tests[0]);
                flow = state.Need is not null ? Flow.Stop : hasBranched ? RunBlock(command.Block, scope) : flow;
            }

            if (flow != Flow.Continue)
            {
                return flow;
            }
        }

        return Flow.Continue;
    }

    private Flow RunCommand(SieveNode command, Scope scope)
    {
        switch (command.Name)
        {
            case var _ when command.Fault is not null:
                throw new SieveException(command.Fault);
            case "stop":
                return Flow.Stop;
            case "return":
                return Flow.Return;
            case "include":
                return Include(command) ? Flow.Continue : Flow.Stop;
            case "error":
                var message = scope.Variables.Expand(command.Arguments[0].First);
                throw new SieveException($"The script reports an error: {RawText.Quote(message)}.");
            case "set":
                scope.Variables.Set(command, scope.Variables.Expand(command.Arguments[1].First));
                break;
            case "foreverypart":
                return RunLoop(command, scope);
            case "break":
                _brokenLoop = command.LoopName;
                return Flow.Break;
            case "extracttext":
                var text = RawText.First(state.Part!.Text, command.Tag("characters")?.Value.Number ?? long.MaxValue);
                state.Input.Work.Spend(4L * text.Length);
                scope.Variables.Set(command, text);
                break;
            case "global":
                scope.Variables.Expand(command.Arguments[0]).ForEach(scope.Variables.DeclareGlobal);
                break;
            case not "require":
                scope.Commands.Run(command);
                break;
        }

        return state.Need is null ? Flow.Continue : Flow.Stop;
    }

    /// <summary>RFC 5703 §3. A loop starts with the message itself, and a nested one inside the current part.</summary>
    private Flow RunLoop(SieveNode loop, Scope scope)
    {
        if (state.RequireBody() is not { } body)
        {
            return Flow.Stop;
        }

        var (outer, flow) = (state.Part, Flow.Continue);
        foreach (var part in (outer ?? body.Root).Walk(state.Input.Work).Skip(outer is null ? 0 : 1))
        {
            state.Part = part;
            if ((flow = RunBlock(loop.Block, scope)) != Flow.Continue)
            {
                break;
            }
        }

        state.Part = outer;
        return flow == Flow.Break && (_brokenLoop is null || _brokenLoop == loop.LoopName) ? Flow.Continue : flow;
    }

    private bool Include(SieveNode command)
    {
        var written = command.Arguments[0].First.Text;
        var need = new SieveNeed.Script(
            RawText.ToText(written), command.Tag("location")?.Name == "global", _running[0].Level);
        if (_started.Count > SieveLimits.Includes || state.Input.Scripts.Count > SieveLimits.Includes)
        {
            throw new SieveException($"More than {SieveLimits.Includes} scripts are included.");
        }

        if (!state.Input.Scripts.TryGetValue(need, out var script))
        {
            state.Need = need;
            return false;
        }

        if (script is null)
        {
            return command.Has("optional")
                ? true : throw new SieveException($"The included script {RawText.Quote(written)} does not exist.");
        }

        bool IsSame(SieveScript other) => other.Level == script.Level && other.Name == script.Name;
        if (command.Has("once") && _started.Exists(IsSame))
        {
            return true;
        }

        if (_running.Exists(IsSame))
        {
            throw new SieveException($"The script {RawText.Quote(written)} includes itself, directly or indirectly.");
        }

        return _running.Count < SieveLimits.IncludeDepth
            ? Run(script)
            : throw new SieveException($"Scripts are included more than {SieveLimits.IncludeDepth} levels deep.");
    }

    private sealed record Scope(SieveVariables Variables, TestEvaluator Tests, ActionCommands Commands);
}
