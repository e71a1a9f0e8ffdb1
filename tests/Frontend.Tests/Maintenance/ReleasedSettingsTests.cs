using MailCluster.Frontend.Options;
using MailCluster.Frontend.Upgrades;
using MailCluster.Storage.Upgrades;
using Microsoft.Extensions.Configuration;
using Xunit;

namespace MailCluster.Frontend.Tests.Maintenance;

/// <summary>"upgrade check" names the settings with which the previous release would not start.</summary>
public sealed class ReleasedSettingsTests
{
    private static readonly ReleasedSettings Of080 =
        new(File.ReadLines(Path.Combine(RepositoryRoot.Find(), "tests/Integration/Stored/0.8.0/settings.tsv")));

    [Theory]
    [InlineData("Log:SlowCommands", "00:00:01", "Log:SlowCommands")]
    [InlineData("log:slowcommands", "1s", "log:slowcommands")]
    [InlineData("Accounts:CacheSize", "64M", "Accounts:CacheSize")]
    [InlineData("Node:WarmUp", "00:00:15", "Node:WarmUp")]
    [InlineData("Node:JobDelay", "0s", "Node:JobDelay")]
    [InlineData("Upgrade:FinishAfter", "7d", "Upgrade Upgrade:FinishAfter")]
    [InlineData("Upgrade", null, "Upgrade")]
    [InlineData(
        "Smtp:Bindings:0:WhenLimitHomeUnreachable", "countlocally", "Smtp:Bindings:0:WhenLimitHomeUnreachable")]
    [InlineData("Smtp:Bindings:0:WhenLimitHomeUnreachable", " refuse\n", "")]
    [InlineData("Node:DrainTimeout", "5m", "")]
    public void The_keys_and_values_that_0_9_has_added_are_refused_by_0_8(string key, string? value, string expected)
    {
        var refused = Of080.FindRefused(Load(key, value)).Select(one => one.Setting["MailCluster:".Length..]);

        Assert.Equal(expected, string.Join(' ', refused));
    }

    [Theory]
    [InlineData("number", "a whole number from 0 to 5", "Pop3:MaxLogonFailures", "5", true)]
    [InlineData("number", "a whole number from 0 to 5", "Pop3:MaxLogonFailures", "6", false)]
    [InlineData("octets", "a number of bytes from 1 to 67108864", "Accounts:CacheSize", "64M", true)]
    [InlineData("octets", "a number of bytes from 1 to 67108864", "Accounts:CacheSize", "65M", false)]
    [InlineData("duration", "\"hh:mm:ss\" from 00:01:00 to 1.00:00:00", "Node:DrainTimeout", "1m", true)]
    [InlineData("duration", "\"hh:mm:ss\" from 00:01:00 to 1.00:00:00", "Node:DrainTimeout", "59s", false)]
    [InlineData("text", "a non-empty string", "Node:AdvertisedAddress", null, false)]
    [InlineData("text", "a string, or null", "Node:AdvertisedAddress", null, true)]
    public void A_value_is_judged_by_the_released_range(
        string kind, string allowed, string key, string? value, bool isAccepted)
    {
        ReleasedSettings released =
            new([$"{key.Split(':')[0]}\tsection\tthe keys below", $"{key.Replace(':', '.')}\t{kind}\t{allowed}"]);

        Assert.Equal(isAccepted, !released.FindRefused(Load(key, value)).Any());
    }

    [Fact]
    public void A_new_word_in_a_list_is_named_with_the_words_of_the_release()
    {
        ReleasedSettings released =
            new(["Pop3\tsection\tthe keys below", "Pop3.AuthMechanisms\tlist\ta list of PLAIN, LOGIN"]);

        var refused = Assert.Single(released.FindRefused(Load("Pop3:AuthMechanisms:0", "SCRAM-SHA-256")));

        Assert.Equal(
            "0.9.0 does not start with this value of MailCluster:Pop3:AuthMechanisms:0. Before you go back, use a list of "
                + "PLAIN, LOGIN.",
            refused.Describe(Release.V090));
    }

    /// <summary>If this fails, give the key a range or a list of words, or add a new key for the new values.</summary>
    [Fact]
    public void Every_key_whose_values_have_changed_since_the_previous_release_can_be_judged()
    {
        var current = ConfigurationLoader.Describe().ToLookup(key => key.Key);
        var unjudged =
            from line in ReleasedSettings.ReadPreviousRecord()
            let released = line.Split('\t')
            from key in current[released[0]]
            where key.Kind != released[1] || (key.Allowed != released[2] && !new AllowedValues(released[2]).HasRule)
            select key.Key;

        Assert.Empty(unjudged);
    }

    [Fact]
    public void Every_number_size_duration_and_choice_has_a_rule() =>
        Assert.All(
            ConfigurationLoader.Describe().Where(key => key.Kind is "number" or "octets" or "duration" or "choice"),
            key => Assert.True(new AllowedValues(key.Allowed).HasRule, key.Allowed));

    [Fact]
    public void Every_recorded_range_accepts_its_own_bounds()
    {
        var ranges = ReleasedSettings.ReadPreviousRecord().Select(line => line.Split('\t')[2])
            .Where(allowed => allowed.Contains(" from ", StringComparison.Ordinal)).ToList();

        Assert.NotEmpty(ranges);
        foreach (var allowed in ranges)
        {
            var bounds = allowed.Split(" from ")[1].Split(',')[0].Split(" to ");
            Assert.All(bounds, bound => Assert.True(new AllowedValues(allowed).Accepts(bound), allowed));
        }
    }

    private static LoadedConfiguration Load(string key, string? value)
    {
        Dictionary<string, string?> values = new() { [$"MailCluster:{key}"] = value };
        return ConfigurationLoader.Load(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), null, null);
    }
}
