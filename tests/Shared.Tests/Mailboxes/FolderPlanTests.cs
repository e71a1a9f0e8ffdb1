using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Shared.Tests.Mailboxes;

/// <summary>Folders are written "Name", "Name=Use", and with a final "+" if they have had messages.</summary>
public sealed class FolderPlanTests
{
    private const string Others = "Archive=Archive,Drafts=Drafts,Junk=Junk,Trash=Trash";

    [Theory]
    [InlineData("", "Invoices", "Invoices,Sent=Sent")]
    [InlineData("", "Sent Items=Sent", "Sent Items=Sent")]
    [InlineData("", "Sent", "Sent=Sent")]
    [InlineData("", "Gesendet=Sent,Sent=Sent", "Gesendet,Sent=Sent")]
    [InlineData("", "Sent Items/2024,Sent Items=Sent", "Sent Items=Sent,Sent Items/2024")]
    [InlineData(Others + ",Sent=Sent", "Sent Items=Sent", "Sent Items=Sent")]
    [InlineData(Others + ",Sent=Sent", "[Gmail]/Sent Mail=Sent", "[Gmail],[Gmail]/Sent Mail=Sent")]
    [InlineData(Others + ",Sent=Sent", "Gesendet=Sent,Sent", "Gesendet=Sent,Sent")]
    [InlineData(Others + ",Sent=Sent", "Sent=Sent,Sent Items=Sent", "Sent=Sent,Sent Items")]
    [InlineData(Others + ",Sent=Sent+", "Sent Items=Sent", "Sent=Sent")]
    [InlineData(Others + ",Sent=Sent+", "Sent Items=Sent,Sent Items/2024", "Sent Items=Sent,Sent Items/2024")]
    [InlineData(Others + ",Sent=Sent,Sent/Old", "Sent Items=Sent", "Sent=Sent,Sent/Old")]
    [InlineData("Invoices+", "Invoices", "Invoices,Sent=Sent")]
    public void An_import_ends_with_one_folder_for_each_use(string before, string requested, string after)
    {
        RequestedFolder[] wanted = [.. Parse(requested).Select(row => new RequestedFolder(row.Name, row.SpecialUse))];

        var folders = Apply(before, existing => FolderPlan.ForImport(existing, wanted, merges: true));

        Assert.Equal($"{Others},{after}".Split(',').Order(), folders);
    }

    [Fact]
    public void A_caller_that_does_not_merge_gets_every_folder_that_it_names() => Assert.Contains(
        "Sent Items",
        Apply("Sent=Sent+", existing => FolderPlan.ForImport(existing, [new("Sent Items", "\\Sent")], merges: false)));

    [Theory]
    [InlineData("", Others + ",Sent=Sent")]
    [InlineData("Spam=Junk", "Spam=Junk")]
    [InlineData("Sent=Sent", "Junk=Junk,Sent=Sent")]
    [InlineData("Junk", "Junk,Junk 2=Junk")]
    public void Junk_always_gets_a_folder(string before, string after) =>
        Assert.Equal(after.Split(',').Order(), Apply(before, FolderPlan.ForJunk));

    private static IEnumerable<FolderRow> Parse(string folders) =>
        folders.Split(',', StringSplitOptions.RemoveEmptyEntries).Select((text, index) => new FolderRow(
            new(index + 2), text.TrimEnd('+').Split('=')[0], default, new(text.EndsWith('+') ? 2u : 1u), default,
            text.TrimEnd('+').Split('=') is [_, var use] ? "\\" + use : null));

    private static IEnumerable<string> Apply(string before, Func<MailboxFolders, FolderPlan> planner)
    {
        List<FolderRow> rows = [.. Parse(before)];
        for (var step = 1; planner(new([.. rows], [], IsNew: rows.Count == 0)) is { IsEmpty: false } plan; step++)
        {
            Assert.InRange(step, 1, 2);
            foreach (var (folder, name) in plan.Renames)
            {
                rows[rows.IndexOf(folder)] = folder with { Name = name };
            }

            rows.AddRange(plan.Creations.Select(
                folder => new FolderRow(default, folder.Name, default, new(1), default, folder.SpecialUse)));
        }

        return rows.Select(row => row.SpecialUse is { } use ? $"{row.Name}={use[1..]}" : row.Name).Order();
    }
}
