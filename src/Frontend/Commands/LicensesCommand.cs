using System.CommandLine;
using System.Text.Json.Nodes;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands;

/// <summary>The "licenses" command. It prints the resources that Licenses.targets embeds.</summary>
internal static class LicensesCommand
{
    public static Command Make(Terminal terminal)
    {
        var sbom = new Option<bool>("--sbom") { Description = "Prints a CycloneDX bill of materials instead" };
        var command = new Command("licenses", "Prints the licenses of the program and of all that it includes")
        {
            sbom,
        };
        command.SetExamples("licenses", "licenses --sbom > mailcluster.cdx.json");
        command.SetAction(parsed => terminal.Output.Write(parsed.GetValue(sbom) ? BillOfMaterials() : Notices()));
        return command;
    }

    private static string Notices() => string.Join(
        '\n',
        [
            Read("LICENSE"), Read("THIRD-PARTY-NOTICES.txt"),
            .. RuntimeTexts().Select(static name => $"========== {name} ==========\n\n{Read(name)}"),
        ]);

    private static string BillOfMaterials()
    {
        var bom = JsonNode.Parse(Read("mailcluster.cdx.json"))!;
        var runtimes = RuntimeTexts().Select(static name => name.Split('/')).Select(static path => (path[1], path[2]));
        foreach (var (name, version) in runtimes.Distinct())
        {
            var purl = $"pkg:nuget/{name}@{version}";
            bom["dependencies"]![0]!["dependsOn"]!.AsArray().Add((JsonNode)purl);
            bom["components"]!.AsArray().Add((JsonNode)new JsonObject
            {
                ["type"] = "framework",
                ["bom-ref"] = purl,
                ["name"] = name,
                ["version"] = version,
                ["licenses"] = JsonNode.Parse("""[{ "license": { "id": "MIT" } }]"""),
                ["purl"] = purl,
            });
        }

        return $"{bom}\n";
    }

    /// <summary>Returns the names "runtime/PACKAGE/VERSION/FILE". Only a self-contained program has any.</summary>
    private static IEnumerable<string> RuntimeTexts() => typeof(LicensesCommand).Assembly.GetManifestResourceNames()
        .Where(static name => name.StartsWith("runtime/", StringComparison.Ordinal)).Order(StringComparer.Ordinal);

    private static string Read(string resource)
    {
        using var reader = new StreamReader(typeof(LicensesCommand).Assembly.GetManifestResourceStream(resource)!);
        return reader.ReadToEnd();
    }
}
