using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.Frontend.Commands;

/// <summary>The command-line options that override values in a scenario file.</summary>
internal sealed class ScenarioChanges
{
    /// <summary>Long enough for a queue to build up, and short enough for a search to take minutes.</summary>
    private static readonly TimeSpan CapacityStep = TimeSpan.FromSeconds(30);

    private readonly Option<string?> _duration = new("--duration")
    {
        Description = "Overrides the scenario's duration, such as 20s or 2m; its steps are shortened accordingly",
    };

    private readonly Option<double> _rate = new("--rate")
    {
        Description = "Multiplies all rates of the scenario by this factor", DefaultValueFactory = _ => 1,
    };

    private readonly Option<int?> _seed = new("--seed") { Description = "Overrides the scenario's random seed" };

    private readonly Option<string?> _sourceFirst = new("--source-first")
    {
        Description = "Overrides the first of the scenario's client IP addresses",
    };

    private readonly Option<bool> _capacity = new("--find-capacity")
    {
        Description = "Raises all rates by a quarter every 30 s (or every --duration) until a threshold fails, and "
            + "prints the capacity",
    };

    public void AddTo(Command command)
    {
        foreach (var option in new Option[] { _duration, _rate, _seed, _sourceFirst, _capacity })
        {
            command.Options.Add(option);
        }
    }

    public Scenario Apply(ParseResult arguments, Scenario scenario)
    {
        var changed = Override(arguments, scenario);
        if (!arguments.GetValue(_capacity))
        {
            return changed;
        }

        return CapacitySearch.Ramp(changed, arguments.GetValue(_duration) is null ? CapacityStep : changed.Duration);
    }

    private Scenario Override(ParseResult arguments, Scenario scenario)
    {
        if (arguments.GetValue(_duration) is { } text)
        {
            scenario = scenario with
            {
                Duration = DurationText.TryParse(text, out var duration)
                    ? duration
                    : throw new LoadFaultException($"--duration: \"{text}\" is not a duration, such as 20s, 2m or 1h."),
            };
        }

        var rate = arguments.GetValue(_rate);
        if (rate is not (> 0 and <= 1_000_000))
        {
            throw new LoadFaultException("--rate takes a number above 0, such as 0.5 or 3.");
        }

        return scenario with
        {
            Seed = arguments.GetValue(_seed) ?? scenario.Seed,
            Sources = arguments.GetValue(_sourceFirst) is not { } first ? scenario.Sources
                : scenario.Sources with
                {
                    First = IPAddress.TryParse(first, out var address)
                        && address.AddressFamily == AddressFamily.InterNetwork
                        ? address
                        : throw new LoadFaultException($"{_sourceFirst.Name}: \"{first}\" is not an IPv4 address."),
                },
            Clients = [.. scenario.Clients.Select(client => client with
            {
                Arrivals = client.Arrivals is null ? null : client.Arrivals with
                {
                    Steps = [.. client.Arrivals.Steps.Select(step => step with { Rate = step.Rate * rate })],
                },
            })],
        };
    }
}
