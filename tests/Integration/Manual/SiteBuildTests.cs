using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Manual;

/// <summary>Builds a manual of one page with the settings and hooks of the real site.</summary>
[Trait("Group", "browsers")]
public sealed class SiteBuildTests : IDisposable
{
    private readonly Workplace _workplace = new();

    public SiteBuildTests()
    {
        foreach (string name in new[] { "mkdocs.yml", "site" })
        {
            Tool.Run("cp", "-r", Path.Combine(Programs.Root, name), _workplace.Folder);
        }

        foreach (string name in new[] { "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md" })
        {
            _workplace.Write(name, "# Title\n\nSee [the page](docs/page.md#page).\n");
        }

        Directory.CreateDirectory(_workplace.File("docs"));
        _workplace.Write("docs/README.md", """
            # Manual

            ## Subject

            - [Page](page.md): a page
            - [Changelog](../CHANGELOG.md): changes
            - [Contributing](../CONTRIBUTING.md): rules
            - [Security](../SECURITY.md): reports
            """);
    }

    public void Dispose() => _workplace.Dispose();

    [Theory]
    [InlineData("[a](gone.md)", "'gone.md' which is not found")]
    [InlineData("[a](../CHANGELOG.md#gone)", "links to the missing anchor CHANGELOG.html#gone")]
    [InlineData("![a](https://images.example/a.png)", "loads https://images.example/a.png from another site")]
    public void A_broken_link_or_an_outside_image_fails_the_build(string text, string message)
    {
        ToolResult build = Build(text);

        Assert.NotEqual(0, build.ExitCode);
        Assert.Contains(message, build.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_page_that_the_index_does_not_list_fails_the_build()
    {
        _workplace.Write("docs/other.md", "# Other\n");

        ToolResult build = Build("");

        Assert.NotEqual(0, build.ExitCode);
        Assert.Contains("does not list other.md", build.Output, StringComparison.Ordinal);
    }

    /// <summary>"mkdocs serve" sets the address too.</summary>
    [Fact]
    public void The_sites_own_address_does_not_fail_the_build()
    {
        File.AppendAllText(_workplace.File("mkdocs.yml"), "site_url: http://127.0.0.1:8000/\n");

        ToolResult build = Build("");

        Assert.True(build.ExitCode == 0, build.Output);
    }

    [Fact]
    public void Lists_escapes_and_tables_are_rendered_as_on_GitHub()
    {
        ToolResult build = Build("""
            1. First:

               ```sh
               one
               ```

               More text.
            2. Second:
               - inner

            It logs event
            3404. A login is an \<address>.

            | a |
            |---|
            | `x\|y` |
            """);

        Assert.True(build.ExitCode == 0, build.Output);
        string html = File.ReadAllText(_workplace.File("html/page.html"));
        Assert.Matches(
            @"(?s)<ol>\s*<li>\s*<p>First:.*one.*More text.</p>\s*</li>\s*<li>\s*<p>Second:.*<li>inner</li>.*</ol>",
            html);
        Assert.Contains("event\n3404. A login is an &lt;address&gt;.", html, StringComparison.Ordinal);
        Assert.Contains("<td><code>x|y</code></td>", html, StringComparison.Ordinal);
    }

    private ToolResult Build(string text)
    {
        _workplace.Write("docs/page.md", $"# Page\n\n{text}\n");
        return ManualSite.Build(_workplace.Folder, _workplace.File("html"));
    }
}
