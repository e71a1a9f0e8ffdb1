using System.Text;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Reload;
using Microsoft.Extensions.Configuration;
using Xunit;

namespace MailCluster.Frontend.Tests.Maintenance;

public sealed class ReloadPlanTests
{
    private const string First = """{ "Name": "a", "Role": "Gateway", "Endpoint": "127.0.0.1:1", "MaxHopCount": 20 }""";
    private const string Second =
        """{ "Name": "b", "Role": "Gateway", "Endpoint": "127.0.0.1:2", "MaxHopCount": 30 }""";

    [Fact]
    public void Listeners_that_change_places_do_not_get_each_others_limits()
    {
        var plan = ReloadPlan.Of(Listeners(First, Second), Listeners(Second, First));

        Assert.Empty(plan.Applied);
        Assert.Contains("Smtp:Bindings:0:MaxHopCount", plan.NeedRestart);
        Assert.Equal([20, 30], HopCounts(plan));
    }

    [Fact]
    public void An_added_listener_waits_for_a_restart_while_another_one_is_changed()
    {
        var plan = ReloadPlan.Of(
            Listeners(First), Listeners(First.Replace("20", "25", StringComparison.Ordinal), Second));

        Assert.Equal(["Smtp:Bindings:0:MaxHopCount"], plan.Applied);
        Assert.Contains("Smtp:Bindings:1:Endpoint", plan.NeedRestart);
        Assert.Equal([25], HopCounts(plan));
    }

    [Fact]
    public void The_default_listeners_stay_when_a_list_is_added()
    {
        var plan = ReloadPlan.Of(ValuesOf(""), Listeners(First));

        Assert.Empty(plan.Applied);
        Assert.Empty(plan.Values.ByPath);
    }

    [Fact]
    public void Letter_case_of_keys_and_empty_sections_are_no_change()
    {
        var plan = ReloadPlan.Of(
            ValuesOf(""" "Log": { "Level": "Debug" }, "Trace": {} """), ValuesOf(""" "log": { "LEVEL": "Debug" } """));

        Assert.Empty(plan.Applied);
        Assert.Empty(plan.NeedRestart);
    }

    [Fact]
    public void A_limit_that_is_set_to_null_is_removed_and_a_list_is_named_once()
    {
        var plan = ReloadPlan.Of(
            ValuesOf(""),
            ValuesOf("""
                "Pop3": { "MaxConnectionsPerUser": null },
                "Smtp": { "Greylisting": { "ExemptNetworks": ["10.0.0.0/8", "192.0.2.0/24"] } }
                """));

        Assert.Equal(["Pop3:MaxConnectionsPerUser", "Smtp:Greylisting:ExemptNetworks"], plan.Applied);
        Assert.Null(ConfigurationLoader.LoadValues(plan.Values, null).Options.Pop3.MaxConnectionsPerUser);
    }

    [Fact]
    public void Trusted_networks_stay_until_a_restart_while_a_login_limit_changes()
    {
        var plan = ReloadPlan.Of(
            ValuesOf(""" "Accounts": { "TrustedNetworks": ["10.0.0.5"] } """),
            ValuesOf(""" "Accounts": { "TrustedNetworks": ["10.0.0.6"], "MaxLogonFailuresPerUser": 7 } """));

        Assert.Equal(["Accounts:MaxLogonFailuresPerUser"], plan.Applied);
        Assert.Equal(["Accounts:TrustedNetworks"], plan.NeedRestart);
        Assert.Equal("10.0.0.5", plan.Values.ByPath["Accounts:TrustedNetworks:0"]);
    }

    private static IEnumerable<int> HopCounts(ReloadPlan plan) =>
        ConfigurationLoader.LoadValues(plan.Values, null).Options.Smtp.Bindings.Select(binding => binding.MaxHopCount);

    private static ConfigurationValues Listeners(params string[] listeners) =>
        ValuesOf($$""" "Smtp": { "Bindings": [{{string.Join(',', listeners)}}] } """);

    private static ConfigurationValues ValuesOf(string json)
    {
        using var file = new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "MailCluster": { {{json}} } }"""));
        return ConfigurationLoader.Load(new ConfigurationBuilder().AddJsonStream(file).Build(), "file", null).Values;
    }
}
