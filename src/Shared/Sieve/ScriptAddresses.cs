using MailCluster.Shared.Sieve.Matching;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve;

/// <summary>Finds the constant addresses that a script sends mail to, or compares whole addresses with.</summary>
internal static class ScriptAddresses
{
    /// <summary>Returns nothing for a script that does not compile.</summary>
    public static IEnumerable<string> Of(SieveLevel level, ReadOnlySpan<byte> source) =>
        source.Contains((byte)'@') && SieveScript.Compile("", level, source, out _) is { } script
            ? script.Commands.SelectMany(Of) : [];

    /// <summary>Returns where the script's redirects and notifications go, inside or outside the tenant.</summary>
    public static string[] TargetsOf(SieveScript? script) =>
        [.. (script?.Commands ?? []).SelectMany(TargetsOf).Distinct()];

    private static IEnumerable<string> TargetsOf(SieveNode node) => node.Name is "redirect" or "notify"
        ? Of(node).Concat((node.Tag("recipients")?.Value.Strings ?? [])
                .Where(static text => text.IsConstant).Select(static text => SieveAddress.Parse(text.Text))
                .OfType<string>())
            .DefaultIfEmpty("a computed address")
        : node.Block.SelectMany(TargetsOf);

    private static IEnumerable<string> Of(SieveNode node)
    {
        var texts = node.Arguments.SelectMany(static argument => argument.Strings)
            .Where(static text => text.IsConstant).Select(static text => text.Text);
        var own = node.Name switch
        {
            "redirect" or "address" or "envelope" when node.Tag("match")?.Name is null or "is" =>
                texts.Select(SieveAddress.Parse).OfType<string>(),
            "notify" => texts.Select(MailtoUri.Parse).OfType<MailtoUri>().SelectMany(static to => to.To.Concat(to.Cc)),
            _ => [],
        };
        return own.Concat(node.Tests.Concat(node.Block).SelectMany(Of));
    }
}
