using System.Collections.Immutable;
using MailCluster.Shared.Sieve.Running;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve;

/// <summary>When a test is true or a command runs. "allof" takes the minimum, and "anyof" the maximum.</summary>
internal enum Reach
{
    Never,

    /// <summary>Not now, but perhaps at a later time.</summary>
    Later,

    /// <summary>It depends on the message.</summary>
    Sometimes,

    /// <summary>For every message now, but perhaps not at a later time.</summary>
    Now,

    Always,
}

/// <param name="Outermost">The command at the top level of the script that is, or contains, the command.</param>
internal sealed record ReachedCommand(SieveNode Command, SieveNode Outermost, Reach Reach);

/// <summary>Finds the commands of a script that can still run, without having a message.</summary>
internal sealed class ReachedCommands
{
    private const long WorkMax = 1_000_000;
    private const int YearsToFarFuture = 1000;

    private readonly TestEvaluator _now;
    private readonly TestEvaluator _farFuture;
    private readonly List<ReachedCommand> _found = [];

    /// <summary>The reach after the "stop" commands so far, except those that depend on the message.</summary>
    private Reach _unstopped = Reach.Always;

    private ReachedCommands(DateTimeOffset now)
    {
        _now = EvaluatorAt(now);
        _farFuture = EvaluatorAt(now.AddYears(YearsToFarFuture));
    }

    /// <param name="now">Its offset is the local time zone of the date tests.</param>
    public static List<ReachedCommand> Of(SieveScript script, DateTimeOffset now)
    {
        var search = new ReachedCommands(now);
        search.Walk(script.Commands, null, Reach.Always);
        return search._found;
    }

    public static Reach Both(Reach one, Reach other) => one < other ? one : other;

    public static bool DependsOnMessage(SieveNode test) => test.Name switch
    {
        "true" or "false" or "currentdate" => false,
        "not" or "allof" or "anyof" => test.Tests.Any(DependsOnMessage),
        _ => true,
    };

    private static Reach Not(Reach reach) => (Reach)(Reach.Always - reach);

    private static TestEvaluator EvaluatorAt(DateTimeOffset time)
    {
        var header = SieveHeader.Parse([], static text => text);
        var input = new SieveInput(header, 0, "", "", time) { Work = new(WorkMax) };
        return new(new(input), new(areEnabled: false, [], input.Work));
    }

    private void Walk(ImmutableArray<SieveNode> block, SieveNode? outermost, Reach ofBlock)
    {
        var noBranchTaken = Reach.Always;
        foreach (var command in block)
        {
            var reach = Both(ofBlock, _unstopped);
            if (command.Fault is not null || reach == Reach.Never)
            {
                return;
            }

            if (command.Name is "if" or "elsif" or "else")
            {
                var before = command.Name == "if" ? Reach.Always : noBranchTaken;
                var test = command.Name == "else" ? Reach.Always : Evaluate(command.Tests[0]);
                noBranchTaken = Both(before, Not(test));
                Walk(command.Block, outermost ?? command, Both(reach, Both(before, test)));
                continue;
            }

            _found.Add(new(command, outermost ?? command, reach));
            Walk(command.Block, outermost ?? command, reach);
            if (command.Name is "stop" or "return" && reach >= Reach.Now)
            {
                _unstopped = Both(_unstopped, Not(reach));
            }
        }
    }

    private Reach Evaluate(SieveNode test) => test.Name switch
    {
        _ when test.Fault is not null => Reach.Sometimes,
        "true" => Reach.Always,
        "false" => Reach.Never,
        "not" => Not(Evaluate(test.Tests[0])),
        "allof" => test.Tests.Min(Evaluate),
        "anyof" => test.Tests.Max(Evaluate),
        "currentdate" => EvaluateDate(test),
        _ => Reach.Sometimes,
    };

    private Reach EvaluateDate(SieveNode test)
    {
        var arguments = test.Arguments.Concat(test.Tags.Select(static tag => tag.Value));
        if (arguments.SelectMany(static argument => argument.Strings).Any(static text => !text.IsConstant))
        {
            return Reach.Sometimes;
        }

        // Only a comparison with a part that never repeats has a final result. A weekday comes again.
        var isFinal = test.Tag("match")?.Name == "value"
            && RawText.Lower(test.Arguments[0].First.Text) is "date" or "iso8601" or "year";
        try
        {
            var isTrue = _now.Evaluate(test);
            if (isFinal && isTrue == _farFuture.Evaluate(test))
            {
                return isTrue ? Reach.Always : Reach.Never;
            }

            return isTrue ? Reach.Now : Reach.Later;
        }
        catch (SieveException)
        {
            return Reach.Sometimes;
        }
    }
}
