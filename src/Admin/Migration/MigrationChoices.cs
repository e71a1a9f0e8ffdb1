using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Migration.Doors;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Remote.Autoconfig;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Doors;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class MigrationChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<DoorSettings>(door => door.ClientAddress, Words.Of<ClientAddressTransfer>());
        choices.Property<UserDoorInfo>(view => view.Password, Words.Of<DoorPassword>());

        string[] formats = [ExportSummary.Maildir, ExportSummary.Mbox];
        choices.Property<SecretExportRequest>(request => request.Format, formats);
        choices.Parameter("format", formats, "exportMailbox", "exportTenant");

        var moveStates = Words.Of<MoveState>(MoveNames.Of);
        choices.Property<MoveRequest>(request => request.State, moveStates);
        choices.Property<MoveView>(view => view.State, moveStates);
        choices.Parameter("kind", Words.Of<OwnerKind>(), "getMovedSettings", "replaceMovedSettings");
        choices.Property<OldAccountResult>(result => result.State, Words.ConstantsOf(typeof(OldAccountResult)));
        choices.Property<OldServerView>(view => view.Provider, KnownProvider.All.Select(provider => provider.Name));
    }
}
