using System.Xml.Linq;
using CycloneDX;
using CycloneDX.Models;

namespace MailCluster.Tidy.Tests.Licenses;

/// <summary>Generates the two files in src/Frontend/Licenses. They depend neither on the date nor the SDK.</summary>
internal static class LicenseDocuments
{
    public const SpecificationVersion Format = SpecificationVersion.v1_6;

    public static string Notices(ShippedComponent[] components)
    {
        List<string> texts = [.. components.SelectMany(one => one.Texts).Distinct()];
        string[] parts =
        [
            "MailCluster includes the following works. Their licenses and notices follow as numbered texts.",
            .. components.Select(one => $"{one.Name} {one.Version}\n  {one.Copyright}\n  {one.License}; see text "
                + string.Join(", ", one.Texts.Select(text => texts.IndexOf(text) + 1).Distinct())),
            .. texts.Select((text, index) => $"==================== Text {index + 1} ====================\n\n{text}"),
        ];
        return string.Join("\n\n", parts).ReplaceLineEndings("\n") + "\n";
    }

    public static string BillOfMaterials(ShippedComponent[] components)
    {
        string version = XDocument.Parse(Repository.Read("Directory.Build.props")).Descendants("Version").First().Value;
        ShippedComponent program = new(
            "MailCluster", version, $"pkg:generic/mailcluster@{version}", "MIT",
            Repository.Lines("LICENSE").First(line => line.StartsWith("Copyright", StringComparison.Ordinal)), [])
        {
            Needs = [.. components.Select(one => one.Name).Except(components.SelectMany(one => one.Needs))],
        };
        Bom bom = new()
        {
            SpecVersion = Format,
            Version = 1,
            Metadata = new() { Component = Describe(program, Component.Classification.Application) },
            Components = [.. components.Select(one => Describe(one, Component.Classification.Library))],
            Dependencies = [.. components.Prepend(program).Select(NeedsOf)],
        };
        return CycloneDX.Json.Serializer.Serialize(bom) + "\n";

        Dependency NeedsOf(ShippedComponent one) => new()
        {
            Ref = one.Purl,
            Dependencies =
            [
                .. from other in components
                   where one.Needs.Contains(other.Name)
                   select new Dependency { Ref = other.Purl },
            ],
        };
    }

    private static Component Describe(ShippedComponent one, Component.Classification type) => new()
    {
        Type = type,
        BomRef = one.Purl,
        Name = one.Name,
        Version = one.Version,
        Purl = one.Purl,
        Copyright = one.Copyright,
        Licenses = [new() { License = new() { Id = one.License } }],
    };
}
