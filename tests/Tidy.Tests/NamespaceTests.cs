using Xunit;

namespace MailCluster.Tidy.Tests;

public sealed class NamespaceTests
{
    /// <summary>Public types are not checked, because they keep the namespace that they were released in.</summary>
    [Fact]
    public void Internal_types_have_the_namespace_of_their_project_and_folder()
    {
        List<string> misplaced = [.. Repository.CodeUnder("src/").Where(HasMisplacedType)];

        Offences.None(misplaced.Except(Exemptions.Of("namespace")).Select(file => $"{file} needs {Declaration(file)}"));
        Offences.None(Exemptions.Of("namespace").Except(misplaced).Select(file => $"{file} needs no exemption"));
    }

    private static bool HasMisplacedType(string file)
    {
        string[] lines = Repository.Lines(file);
        return lines.Any(line => line.StartsWith("internal ", StringComparison.Ordinal))
            && !lines.Contains(Declaration(file));
    }

    private static string Declaration(string file) =>
        $"namespace MailCluster.{string.Join('.', file.Split('/')[1..^1])};";
}
