using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>The compiler forbids cycles between projects. This test forbids them between Frontend's folders.</summary>
public sealed class FolderOrderTests
{
    private static readonly string[] Order = ["Options", "Observability", "Sasl", "Certificates", "Edge", "Commands"];

    [Fact]
    public void A_folder_of_Frontend_uses_only_the_folders_before_it() => Assert.Equal(
        Exemptions.Of("folder-order").Order(),
        Order.SelectMany((folder, index) => Repository.CodeUnder($"src/Frontend/{folder}/")
            .Where(file => Order.Skip(index + 1).Any(later => Uses(file, later)))).Order());

    /// <summary>The exception answers an administrator's requests about sessions.</summary>
    [Fact]
    public void The_mail_listeners_use_no_type_of_Admin() => Assert.Equal(
        ["src/Frontend/Edge/Sessions/OpenSessions.cs"],
        Repository.CodeUnder("src/Frontend/Edge/").Except(Repository.CodeUnder("src/Frontend/Edge/Web/"))
            .Concat(Repository.CodeUnder("src/Frontend/Sasl/"))
            .Where(file => CodeText.Blank(Repository.Read(file)).Split(' ', '.', ';', '(', '<').Contains("Admin"))
            .Order(StringComparer.Ordinal));

    private static bool Uses(string file, string folder) =>
        Repository.Read(file).Contains($"using MailCluster.Frontend.{folder}", StringComparison.Ordinal);
}
