using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Sharing.Shares;

namespace MailCluster.Admin.Sharing.SharedMailboxes;

internal sealed record SharedMailboxView(
    string Address, string? Name, bool Suspended,
    [property: Description(SharedMailboxChange.CopySentDescription)] bool CopySent,
    IReadOnlyList<MemberView> Members);

internal sealed record MemberView(
    [property: Description(ShareText.GranteeForms)] string Member, bool Read, bool Write, bool Send);

internal sealed record NewSharedMailbox(
    string Address, [property: Description("The name that colleagues see")] string? Name = null);

internal sealed record SharedMailboxChange(
    [property: Description(SharedMailboxChange.CopySentDescription)] bool? CopySent = null)
{
    public const string CopySentDescription = "Mail that members send as the mailbox is copied to its Sent folder";
}

internal sealed record MemberRights(
    [property: Description("Reads all folders, calendars and address books")] bool Read = false,
    [property: Description("Also changes and deletes mail and folders. It includes read")] bool Write = false,
    [property: Description("Sends mail under the mailbox's addresses")] bool Send = false);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(SharedMailboxView))]
[JsonSerializable(typeof(NewSharedMailbox))]
[JsonSerializable(typeof(SharedMailboxChange))]
[JsonSerializable(typeof(MemberRights))]
internal sealed partial class SharedMailboxJson : JsonSerializerContext;
