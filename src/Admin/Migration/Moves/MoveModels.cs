using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>The names of the states in the API.</summary>
internal static class MoveNames
{
    public const string None = "none";
    public const string Moving = "moving";
    public const string Held = "held";
    public const string Finished = "finished";
    public const string Away = "away";

    public static string Of(MoveState state) => state.ToString().ToLowerInvariant();
}

internal sealed record MoveRequest(
    [property: Description("moving, held, finished, away or none")] string State,
    [property: Description("The addresses of at most 1000 users")] IReadOnlyList<string> Users,
    [property: Description("Also closes the mailboxes of users who already work on this server")] bool Force = false);

internal sealed record UnchangedUser(string Address, string Reason);

internal sealed record MoveChangeView(
    [property: Description("The users who now have the state, also those who had it before")]
    IReadOnlyList<string> Users,
    IReadOnlyList<UnchangedUser> Skipped);

internal sealed record MovedFolderView(
    string Name,
    string? SpecialUse,
    uint UidValidity,
    long Messages,
    [property: Description("The size of the messages as IMAP sends them")] long Octets,
    [property: Description("Rises with each change in the folder")] long ModSeq);

internal sealed record MoveView(
    string Address,
    [property: Description("moving, held, finished, away or none")] string State,
    [property: Description("Messages that wait in the queue for this mailbox")] long Queued,
    IReadOnlyList<MovedFolderView> Folders);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(MoveRequest))]
[JsonSerializable(typeof(MoveChangeView))]
[JsonSerializable(typeof(MoveView))]
internal sealed partial class MoveJson : JsonSerializerContext;
