using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Accounts.References;

/// <summary>The option --dry-run of the commands that rename, move, convert or remove.</summary>
internal sealed class DryRunOption : Option<bool>
{
    public DryRunOption()
        : base("--dry-run") => Description = "Lists what the command would affect and changes nothing";

    /// <summary>Prints what a removal would affect. A node of an earlier version has nothing to print.</summary>
    /// <param name="path">The path of the object in the API.</param>
    public static async Task PrintReferencesAsync(
        AdminClient client, string path, TextWriter output, CancellationToken cancellationToken) => Print(
        output,
        (await client.FindAsync($"{path}/removal", ReferenceJson.Default.RemovalView, cancellationToken))?.References);

    public static async Task PreviewRemovalAsync(
        AdminClient client, string path, Terminal terminal, CancellationToken cancellationToken)
    {
        var removal = await client.GetAsync($"{path}/removal", ReferenceJson.Default.RemovalView, cancellationToken);
        terminal.Line($"{removal.Name} would be removed; nothing was changed.");
        Print(terminal.Output, removal.References);
    }

    public static void Print(TextWriter output, IEnumerable<ReferenceView>? references)
    {
        foreach (var reference in references ?? [])
        {
            output.WriteLine(reference.Describe(int.MaxValue));
        }
    }
}
