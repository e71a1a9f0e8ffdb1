using MailCluster.Shared.Sieve;

namespace MailCluster.Shared.Fuzz.Targets;

/// <summary>Any input compiles or gives an error with a line. Any script that compiles decides something.</summary>
public sealed class SieveTarget : IFuzzTarget
{
    public static string Name => "sieve";

    public static void Fuzz(ReadOnlySpan<byte> input)
    {
        if (SieveScript.Compile("main", SieveLevel.User, input, out var error) is not { } script)
        {
            Check.That(error is { Line: > 0 } && !error.Message.Any(char.IsControl), "an error is one line");
            return;
        }

        // The script serves as the header too, so that both are mutated.
        var header = SieveHeader.Parse(
            [.. "To: a+b@c.test\r\nDate: 2 Jan 2026 18:29 -0500\r\nSubject: "u8, .. input], RawText.ToText);
        var message = new SieveInput(header, 1000, "", "a+b@c.test", DateTimeOffset.UnixEpoch)
        {
            Body = new("text", [new("text/plain", "text", "text")]),
            Folders = [],
        };
        var result = SieveInterpreter.Run([script], message);
        Check.That(result.Need is not null || !result.Actions.IsEmpty, "no message vanishes without an action");
        Check.That(
            result.Error is null || result.Actions is [SieveAction.Store { IsKeep: true }], "an error only keeps");
    }
}
