using MailCluster.Admin.Access;
using MailCluster.Admin.Accounts;
using MailCluster.Admin.Calendars;
using MailCluster.Admin.Diagnosis;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Filters;
using MailCluster.Admin.Mailboxes;
using MailCluster.Admin.Maintenance;
using MailCluster.Admin.Migration;
using MailCluster.Admin.Outbound;
using MailCluster.Admin.Sharing;
using MailCluster.Admin.Terms;

namespace MailCluster.Admin.Http.Document;

/// <summary>Collects the choices of all subjects.</summary>
internal static class ChoiceTable
{
    public static Choices Create()
    {
        var choices = new Choices();
        AccessChoices.AddTo(choices);
        AccountsChoices.AddTo(choices);
        CalendarsChoices.AddTo(choices);
        DiagnosisChoices.AddTo(choices);
        DomainsChoices.AddTo(choices);
        FiltersChoices.AddTo(choices);
        MailboxesChoices.AddTo(choices);
        MaintenanceChoices.AddTo(choices);
        MigrationChoices.AddTo(choices);
        OutboundChoices.AddTo(choices);
        SharingChoices.AddTo(choices);
        TermsChoices.AddTo(choices);
        return choices;
    }
}
