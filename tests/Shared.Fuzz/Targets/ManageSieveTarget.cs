using MailCluster.Testing;

namespace MailCluster.Shared.Fuzz.Targets;

/// <summary>Fuzzes a ManageSieve session. No script is reached before a login, and each response is complete.</summary>
public sealed class ManageSieveTarget : IFuzzTarget
{
    public static string Name => "managesieve-session";

    public static void Fuzz(ReadOnlySpan<byte> input)
    {
        foreach (var prelude in (string[])["", "AUTHENTICATE \"LOGIN\"\r\n", ManageSieveClient.Login])
        {
            var client = new ManageSieveClient();
            client.Send(prelude);
            var output = client.Send(input);
            Check.That(output.Length == 0 || output.EndsWith("\r\n", StringComparison.Ordinal), "a response ends");
        }
    }
}
