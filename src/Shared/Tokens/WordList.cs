namespace MailCluster.Shared.Tokens;

/// <summary>A list of issuers, audiences or client ids that is compared by value.</summary>
/// <param name="Text">The stored form, with spaces between the names. It is null for an empty list.</param>
internal readonly record struct WordList(string? Text)
{
    public string[] ToArray() => Text?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];

    public bool Contains(string? name) => name is not null && ToArray().Contains(name);

    /// <summary>Drops empty and repeated names. An item with spaces counts as several names.</summary>
    public static WordList Of(IEnumerable<string> names) =>
        new(string.Join(' ', new WordList(string.Join(' ', names)).ToArray().Distinct()) is [_, ..] text ? text : null);
}
