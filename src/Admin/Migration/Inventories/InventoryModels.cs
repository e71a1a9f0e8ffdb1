using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Migration.Inventories;

internal sealed record InventoryFolderView(
    int Number, string Name, string? SpecialUse, uint UidValidity, bool IsSubscribed, uint UidNext = 0);

internal sealed record InventoryScript(string Name, string Digest, bool IsActive);

internal sealed record InventoryMetadata(
    [property: Description("Empty for an entry of the server")] string Folder, string Name, string Digest);

internal sealed record InventoryView(
    [property: Description("The user has logged in on this server")] bool HasLoggedIn,
    IReadOnlyList<InventoryFolderView> Folders,
    IReadOnlyList<InventoryScript> Scripts,
    IReadOnlyList<InventoryMetadata> Metadata);

internal sealed record InventoryMessageView(
    long Number,
    int Folder,
    uint Uid,
    [property: Description("Stays the same as long as the content does")] string Version,
    [property: Description("System flags and keywords, as IMAP writes them")] IReadOnlyList<string> Flags,
    [property: Description("The flags were changed after the message was stored")] bool IsChanged,
    [property: Description("The arrival date in Unix seconds")] long? Date = null,
    [property: Description("The POP3 unique-id of a message in INBOX")] string? UniqueId = null);

internal sealed record InventoryPage(
    IReadOnlyList<InventoryMessageView> Items,
    [property: Description("The value of \"after\" for the next page, or null")] long? Next);

internal sealed record DigestRequest(
    [property: Description("The numbers of at most 500 messages")] IReadOnlyList<long> Numbers,
    [property: Description("Also reads the bodies")] bool Content = false);

internal sealed record MessageDigest(
    string Header,
    [property: Description("The size with CRLF line ends")] long Octets,
    [property: Description("Null unless the whole message was read")] string? Content);

internal sealed record DigestResult(
    [property: Description("Null if the message is lost, or no longer exists")] MessageDigest? Digest, bool IsLost);

internal sealed record DigestResults(
    [property: Description("In the order of the request. Ask again for the rest if there are fewer")]
    IReadOnlyList<DigestResult> Items);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(InventoryView))]
[JsonSerializable(typeof(InventoryPage))]
[JsonSerializable(typeof(DigestRequest))]
[JsonSerializable(typeof(DigestResults))]
internal sealed partial class InventoryJson : JsonSerializerContext;
