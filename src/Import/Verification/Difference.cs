using System.Text.Json.Serialization;

namespace MailCluster.Import.Verification;

/// <summary>Something that is not the same at the source of a move and here.</summary>
/// <param name="Kind">One of the constants of this type.</param>
/// <param name="Item">What differs, such as "user", "folder", "message" or "script".</param>
/// <param name="Name">Identifies the item to the administrator.</param>
/// <param name="Detail">A sentence that says how it differs. It never contains a secret.</param>
internal sealed record Difference(string Kind, string Item, string Name, string Detail)
{
    /// <summary>Only the source has it.</summary>
    public const string Missing = "missing";

    /// <summary>There are more copies here than at the source.</summary>
    public const string Doubled = "doubled";

    public const string Different = "different";
    public const string Unreadable = "unreadable";

    /// <summary>Only this server has it.</summary>
    public const string Extra = "extra";

    /// <summary>Why this is no fault of the move. If null, the difference stops "move run --finish".</summary>
    public string? Explanation { get; init; }

    /// <summary>What "move verify" advises if the difference is unexplained.</summary>
    [JsonIgnore]
    public string Remedy { get; init; } = "If the source has changed since the last pass, repeat \"move run\" first.";
}
