using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Terms.Containment;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Admin.Terms.Switches;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Terms;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class TermsChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<SetUpView>(view => view.Kind, ["filter", "share", "reply"]);

        string[] parties = [Party.Host.Name(), Party.Tenant.Name()];
        choices.Property<LimitView>(view => view.SetBy, parties);
        choices.Property<LimitView>(view => view.From, Words.Of<LimitLevel>());
        choices.Property<LimitView>(view => view.HostFrom, Words.Of<LimitLevel>());
        choices.Property<LimitView>(view => view.TenantFrom, Words.Of<LimitLevel>());

        var switches = Array.ConvertAll(NamedSwitch.All, one => one.Name);
        choices.Property<PlanDefinition>(request => request.On, switches);
        choices.Property<PlanDefinition>(request => request.Off, switches);
        choices.Property<PlanView>(view => view.On, switches);
        choices.Property<PlanView>(view => view.Off, switches);
        choices.Property<SwitchChange>(request => request.On, switches);
        choices.Property<SwitchChange>(request => request.Off, switches);
        choices.Property<SwitchChange>(request => request.Default, switches);
        choices.Property<SwitchView>(view => view.Name, switches);

        string[] settings = ["on", "off", "default"];
        choices.Property<SwitchView>(view => view.Setting, settings);
        choices.Property<SwitchView>(view => view.Host, settings);
        choices.Property<SwitchView>(view => view.Tenant, settings);
        choices.Property<SwitchView>(view => view.OffBy, parties);

        choices.Keys<PlanView>(view => view.Sending, PlanText.Settings.Select(setting => setting.Name));
    }
}
