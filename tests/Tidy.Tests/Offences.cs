using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Asserts that nothing violates a rule. A failure lists every violation.</summary>
internal static class Offences
{
    public static void None(IEnumerable<string?> offences)
    {
        List<string?> all = [.. offences];
        if (all.Count > 0)
        {
            Assert.Fail($"{all.Count}:{Environment.NewLine}{string.Join(Environment.NewLine, all)}");
        }
    }
}
