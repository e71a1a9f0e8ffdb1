using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Operations;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Pages.Accounts;

/// <summary>The base of the pages that rename or move. A form with the field "preview" only makes a dry run.</summary>
public abstract class RenamePage : ConsolePage
{
    internal RenameView? Preview { get; private set; }

    internal bool IsDryRun => IsChecked("preview");

    internal PageResult PreviewOrDone(Outcome<RenameView> outcome, string message, Func<RenameView, string>? next)
    {
        Preview = IsDryRun ? outcome.Value : null;
        return Preview is not null ? new PageResult.Show()
            : Done(outcome, done => string.Join(' ', [message, .. done.Notes]), next);
    }
}
