using System.CommandLine;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.Frontend.Commands;

/// <summary>The options with which several generators play one scenario.</summary>
internal sealed class LoadPartOptions
{
    private readonly Option<int?> _part = new("--part")
    {
        Description = "Plays only this part of the scenario, from 0 to one less than --parts",
    };

    private readonly Option<int?> _parts = new("--parts")
    {
        Description = "Divides the scenario's clients, users and source addresses among this many generators",
    };

    private readonly Option<string?> _start = new("--start-at")
    {
        Description = "Starts the clients at a time such as 2030-01-31T14:00:00Z, at the next multiple of an interval "
            + "such as 5m, or \"now\". Default: 1m with several parts, and otherwise now",
    };

    public void AddTo(Command command)
    {
        foreach (var option in new Option[] { _part, _parts, _start })
        {
            command.Options.Add(option);
        }
    }

    public RunPart Part(ParseResult arguments)
    {
        var index = arguments.GetValue(_part);
        var count = arguments.GetValue(_parts);
        if (index is null && count is null)
        {
            return RunPart.Whole;
        }

        if (index is null || count is null)
        {
            throw new LoadFaultException("Give --part and --parts together, such as --part 0 --parts 2.");
        }

        if (count is < 1 or > RunPart.CountMax)
        {
            throw new LoadFaultException($"--parts takes a number from 1 to {RunPart.CountMax}.");
        }

        if (index < 0 || index >= count)
        {
            throw new LoadFaultException($"--part counts from 0, so it takes a number from 0 to {count - 1}.");
        }

        return new RunPart(index.Value, count.Value);
    }

    public StartTime? Start(ParseResult arguments, DateTimeOffset now)
    {
        if (arguments.GetValue(_start) is { } text)
        {
            return StartTime.Parse(text, now);
        }

        return arguments.GetValue(_parts) > 1 ? StartTime.NextMinute : null;
    }
}
