using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>
/// Compares a file under docs/ with the program's output. <c>./test.sh --write-docs</c> rewrites the file instead.
/// </summary>
internal static class GeneratedDocument
{
    public static void AssertIs(string name, string printed)
    {
        var file = Path.Combine(RepositoryRoot.Find(), "docs", name);
        if (Environment.GetEnvironmentVariable("MAILCLUSTER_WRITE_DOCS") == "1")
        {
            File.WriteAllText(file, printed);
        }

        Assert.Equal(printed, File.ReadAllText(file));
    }
}
