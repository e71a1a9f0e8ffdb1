using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>
/// Compares a file under docs/ with the program's output. <c>./test.sh --write-docs</c> rewrites the file instead.
/// </summary>
internal static class GeneratedDocument
{
    private static bool IsWriting => Environment.GetEnvironmentVariable("MAILCLUSTER_WRITE_DOCS") == "1";

    public static void AssertIs(string name, string printed)
    {
        var file = PathOf(name);
        if (IsWriting)
        {
            File.WriteAllText(file, printed);
        }

        Assert.Equal(printed, File.ReadAllText(file));
    }

    /// <summary>Compares each page, and checks that the folder has no page that is no longer generated.</summary>
    /// <param name="pages">The texts, by their paths under docs/.</param>
    public static void AssertAre(string folder, Dictionary<string, string> pages)
    {
        if (IsWriting)
        {
            Directory.CreateDirectory(PathOf(folder));
            foreach (var page in PagesIn(folder).Except(pages.Keys))
            {
                File.Delete(PathOf(page));
            }
        }

        foreach (var (name, printed) in pages)
        {
            AssertIs(name, printed);
        }

        Assert.Empty(PagesIn(folder).Except(pages.Keys));
    }

    private static string PathOf(string name) => Path.Combine(RepositoryRoot.Find(), "docs", name);

    private static string[] PagesIn(string folder) =>
        [.. Directory.GetFiles(PathOf(folder), "*.md").Select(file => $"{folder}/{Path.GetFileName(file)}")];
}
