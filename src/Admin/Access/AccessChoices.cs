using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Access.Audit;
using MailCluster.Admin.Access.SealedPasswords;
using MailCluster.Admin.Access.SecondFactors;
using MailCluster.Admin.Access.Sessions;
using MailCluster.Admin.Access.Tokens;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Accounts.Provisioning;
using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Admin.Access;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class AccessChoices
{
    /// <summary>The protocols whose sessions stay open.</summary>
    public static readonly string[] SessionProtocols = ["smtp", "pop3", "imap", "sieve", "jmap"];

    public static void AddTo(Choices choices)
    {
        var staffRoles = Words.Of(RoleText.Name, Role.User);
        choices.Property<AdministratorView>(view => view.Role, staffRoles);
        choices.Property<NewAdministrator>(request => request.Role, staffRoles);
        choices.Property<AdministratorDefinition>(request => request.Role, staffRoles);
        choices.Property<TokenView>(view => view.Role, staffRoles);
        choices.Property<NewToken>(request => request.Role, staffRoles);
        choices.Property<AuditView>(view => view.Role, Words.Of<Role>(RoleText.Name));

        string[] scopes = ["read", "write", "scim"];
        choices.Property<TokenView>(view => view.Scope, scopes);
        choices.Property<NewToken>(request => request.Scope, scopes);

        var waysIn = WayIn.OfUser.Concat(WayIn.OfAdministrator).Select(way => way.Kind);
        choices.Property<WayInView>(view => view.Kind, [.. waysIn, WayInView.WebmailKind]);
        choices.Property<SealingView>(view => view.State, Words.ConstantsOf(typeof(SealingView)));
        choices.Property<FactorView>(view => view.Kind, Words.ConstantsOf(typeof(SecondFactorsView)));
        choices.Property<SessionView>(view => view.Protocol, SessionProtocols);
    }
}
