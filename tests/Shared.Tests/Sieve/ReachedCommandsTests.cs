using MailCluster.Shared.Sieve;
using Xunit;

namespace MailCluster.Shared.Tests.Sieve;

public sealed class ReachedCommandsTests
{
    private const string Reply = "vacation \"Away.\";";
    private const string Started = "currentdate :value \"ge\" \"date\" \"2026-01-01\"";
    private const string NotStarted = "currentdate :value \"ge\" \"date\" \"2026-02-01\"";
    private const string Ended = "currentdate :value \"le\" \"date\" \"2026-01-02\"";
    private const string NotEnded = "currentdate :value \"le\" \"date\" \"2026-03-01\"";
    private const string OfMessage = "header :contains \"subject\" \"order\"";

    /// <summary>A Saturday.</summary>
    private static readonly DateTimeOffset Now = new(2026, 1, 3, 23, 30, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(Reply, "Always")]
    [InlineData($"if true {{ {Reply} }}", "Always")]
    [InlineData($"if false # true\n{{ {Reply} }}", "Never")]
    [InlineData($"if allof ({Started}, {NotEnded}) {{ {Reply} }}", "Now")]
    [InlineData($"if allof ({NotStarted}, {NotEnded}) {{ {Reply} }}", "Later")]
    [InlineData($"if allof ({Started}, {Ended}) {{ {Reply} }}", "Never")]
    [InlineData($"if not {NotEnded} {{ {Reply} }}", "Later")]
    [InlineData($"if currentdate :zone \"+0100\" :value \"le\" \"date\" \"2026-01-03\" {{ {Reply} }}", "Never")]
    [InlineData($"if currentdate :is \"weekday\" \"0\" {{ {Reply} }}", "Later")]
    [InlineData($"if currentdate :is \"weekday\" \"6\" {{ {Reply} }}", "Now")]
    [InlineData($"if currentdate :is \"date\" \"${{day}}\" {{ {Reply} }}", "Sometimes")]
    [InlineData($"if {OfMessage} {{ {Reply} }}", "Sometimes")]
    [InlineData($"if allof ({OfMessage}, {Ended}) {{ {Reply} }}", "Never")]
    [InlineData($"if anyof ({OfMessage}, {Started}) {{ {Reply} }}", "Always")]
    [InlineData($"if {OfMessage} {{ keep; }} else {{ {Reply} }}", "Sometimes")]
    [InlineData($"if {Started} {{ keep; }} elsif true {{ {Reply} }}", "Never")]
    [InlineData($"if {OfMessage} {{ stop; }} {Reply}", "Always")]
    [InlineData($"if {NotEnded} {{ stop; }} {Reply}", "Later")]
    [InlineData($"stop; {Reply}", "Never")]
    public void A_vacation_is_reached_as_its_dates_and_conditions_say(string commands, string reach)
    {
        var script = SieveRig.Compile(SieveRig.Require + commands);

        var found = ReachedCommands.Of(script, Now).Find(static one => one.Command.Name == "vacation");

        Assert.Equal(reach, (found?.Reach ?? Reach.Never).ToString());
    }
}
