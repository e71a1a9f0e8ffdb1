using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.AutoReplies;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Accounts.Provisioning;
using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class AccountsChoices
{
    /// <summary>The actions of <see cref="SyncReports.Describe"/>.</summary>
    private static readonly string[] SyncActions =
    [
        "add", "link", "rename", "suspend", "resume", "close-login", "open-login", "forward", "set-name", "set-alias",
        "remove-alias", "set-group", "remove-group",
    ];

    /// <summary>The actions of <see cref="BulkOperations.RunAsync"/>.</summary>
    private static readonly string[] BulkActions =
        ["suspend", "resume", "require-change", "revoke-invitation", "remove"];

    public static void AddTo(Choices choices)
    {
        var dmarcActions = Words.Of<DmarcAction>();
        choices.Property<TenantView>(view => view.Dmarc, dmarcActions);
        choices.Property<NewTenant>(request => request.Dmarc, dmarcActions);
        choices.Property<TenantChange>(request => request.Dmarc, dmarcActions);
        choices.Property<TenantDefinition>(request => request.Dmarc, dmarcActions);

        var parties = Words.Of(Parties.Name, Party.None);
        choices.Property<Suspension>(suspension => suspension.Party, parties);
        choices.Property<Suspension>(suspension => suspension.SuspendedBy, parties);
        choices.Property<MailboxView>(view => view.SuspendedBy, parties);
        choices.Property<UserView>(view => view.Move, Words.Of(MoveNames.Of, MoveState.None));
        choices.Property<ReplyView>(view => view.ScriptState, Words.ConstantsOf(typeof(ScriptReply)));

        choices.Property<SyncReport>(report => report.Result, Words.ConstantsOf(typeof(SyncReport)));
        choices.Property<SyncChange>(change => change.Action, SyncActions);
        choices.Property<AccessRequest>(
            request => request.Access, Words.ConstantsOf(typeof(AccessRequest), AccessRequest.Forms));
        choices.Property<BulkRequest>(request => request.Action, BulkActions);

        var orders = UserSelection.Sorts.Keys.SelectMany(sort => (string[])[sort, $"{sort}-desc"]);
        choices.Parameter("sort", orders, "searchUsers");
        choices.Parameter("state", UserSelection.States.Keys, "searchUsers");
    }
}
