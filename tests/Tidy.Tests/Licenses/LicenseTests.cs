using Xunit;

namespace MailCluster.Tidy.Tests.Licenses;

public sealed class LicenseTests
{
    /// <summary>These allow anybody to pass the program on, as long as the notices go with it.</summary>
    private static readonly string?[] Known =
    [
        "0BSD", "Apache-2.0", "blessing", "BSD-3-Clause", "MIT", "MIT-0", "OLDAP-2.8", "PostgreSQL", "Unicode-DFS-2015",
    ];

    private static readonly ShippedComponent[] Shipped = ShippedComponent.ReadAll();

    [Fact]
    public void Every_shipped_dependency_has_a_known_license_and_its_text()
    {
        Assert.Contains(Shipped, one => one is { Name: "DotNetty.Common", License: "MIT" });
        Offences.None(Shipped.Select(ProblemOf).OfType<string>());
    }

    [Theory]
    [InlineData("""<license type="expression">MIT</license>""", null)]
    [InlineData("""<license type="expression">AGPL-3.0-only</license>""", "A 1.0: unknown license AGPL-3.0-only")]
    [InlineData("""<license type="expression">BSD-3-Clause</license>""", "A 1.0: no license text")]
    [InlineData("""<license type="file">MIT</license>""", "A 1.0: no SPDX identifier")]
    [InlineData("<licenseUrl>https://example.test/MIT</licenseUrl>", "A 1.0: no SPDX identifier")]
    public void A_package_without_a_known_license_is_reported(string license, string? problem)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        File.WriteAllText(
            Path.Combine(folder.FullName, "a.nuspec"),
            $"<package><metadata><id>A</id><version>1.0</version><authors>B</authors>{license}</metadata></package>");
        ShippedComponent package = ShippedComponent.Read(folder.FullName);
        folder.Delete(recursive: true);

        Assert.Equal(problem, ProblemOf(package));
    }

    [Fact]
    public void The_notices_match_the_dependencies() =>
        AssertIs("THIRD-PARTY-NOTICES.txt", LicenseDocuments.Notices(Shipped));

    [Fact]
    public void The_bill_of_materials_is_valid_and_matches_the_dependencies()
    {
        string bom = LicenseDocuments.BillOfMaterials(Shipped);
        var result = CycloneDX.Json.Validator.Validate(bom, LicenseDocuments.Format);

        Assert.True(result.Valid, string.Join('\n', result.Messages));
        AssertIs("mailcluster.cdx.json", bom);
    }

    private static string? ProblemOf(ShippedComponent one) =>
        one.License is null ? $"{one.Name} {one.Version}: no SPDX identifier"
        : !Known.Contains(one.License) ? $"{one.Name} {one.Version}: unknown license {one.License}"
        : one.Texts.Length == 0 ? $"{one.Name} {one.Version}: no license text"
        : null;

    private static void AssertIs(string name, string generated)
    {
        string file = Repository.FullPath($"src/Frontend/Licenses/{name}");
        if (Environment.GetEnvironmentVariable("MAILCLUSTER_WRITE_DOCS") == "1")
        {
            File.WriteAllText(file, generated);
        }

        Assert.True(
            generated == File.ReadAllText(file), $"{name} is stale. Run ./test.sh --only Tidy.Tests --write-docs.");
    }
}
