using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Sharing.Shares;

internal sealed record ShareView(
    [property: Description(ShareText.KindForms)] string Kind,
    [property: Description("The folder's full name, or the last segment of the collection's URL")] string Name,
    string DisplayName,
    [property: Description(ShareText.GranteeForms)] string Grantee,
    [property: Description("busy, read or write; null if the rights are not exactly those of a level")] string? Level,
    [property: Description("The rights as the letters of RFC 4314")] string Rights);

internal sealed record ReceivedShareView(
    string Owner,
    [property: Description("mailbox, folder, calendar or contacts")] string Kind,
    [property: Description("Empty for a shared mailbox")] string Name,
    string DisplayName,
    [property: Description("busy, read or write; null if the rights are not exactly those of a level")] string? Level,
    [property: Description("The rights as the letters of RFC 4314")] string Rights,
    [property: Description("The user may send as the shared mailbox")] bool MaySend,
    [property: Description("The login name that opens a shared mailbox with the user's password")] string? Login,
    [property: Description("False while the owner is suspended, contained or being moved, or has the protocol off")]
    bool IsAvailable);

internal sealed record NewShare(
    [property: Description(ShareText.KindForms)] string Kind,
    [property: Description("The folder's full name, or the collection's name or display name")] string Name,
    [property: Description(ShareText.GranteeForms)] string Grantee,
    [property: Description("read or write; for a calendar also busy. Default: read")] string? Level = null,
    [property: Description("For a folder, instead of a level: the letters of RFC 4314")] string? Rights = null,
    [property: Description("Also shares the folders that are below this one now")] bool Subfolders = false);

internal readonly record struct ShareSelection(
    [property: Description(ShareText.KindForms)] string? Kind,
    [property: Description("The folder's full name, or the collection's name or display name")] string? Name,
    [property: Description(ShareText.GranteeForms)] string? Grantee,
    [property: Description("Also ends the shares of the folders below this one")] bool? Subfolders = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<ShareView>))]
[JsonSerializable(typeof(Page<ReceivedShareView>))]
[JsonSerializable(typeof(NewShare))]
internal sealed partial class ShareJson : JsonSerializerContext;
