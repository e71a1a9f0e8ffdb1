using System.Net;
using System.Text.Json;
using MailCluster.LoadTest.Results;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Combining;

/// <summary>Finds the differences between two scenarios. Addresses do not count: they depend on the machine.</summary>
internal static class ScenarioDifference
{
    /// <summary>Returns the names of the top-level properties that differ.</summary>
    public static List<string> Between(Scenario one, Scenario other)
    {
        var others = Describe(other);
        return
        [
            .. Describe(one).EnumerateObject()
                .Where(property => !JsonElement.DeepEquals(property.Value, others.GetProperty(property.Name)))
                .Select(property => property.Name),
        ];
    }

    private static JsonElement Describe(Scenario scenario)
    {
        var sources = scenario.Sources with { First = IPAddress.Any, ProxiedFirst = IPAddress.Any };
        return JsonElement.Parse(ResultJson.TextOf(scenario with { About = "", Targets = [], Sources = sources }));
    }
}
