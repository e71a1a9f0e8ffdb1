namespace MailCluster.Shared.Smtp.Client;

/// <summary>What a host elsewhere answered, kept beyond the buffer it came in; or what we say instead of it.</summary>
/// <param name="Code">Three digits (RFC 5321 §4.2.1); 0: no host said it.</param>
/// <param name="Status">Enhanced (RFC 3463); made from the code when the host gave none.</param>
/// <param name="Text">
/// Its lines as one, without codes and control characters, at most <see cref="TextCharactersMax"/>.
/// </param>
public readonly record struct HostReply(int Code, string Status, string Text)
{
    public const int TextCharactersMax = 500;

    /// <summary>With the name of a header field it still fits on one line (RFC 5322 §2.1.1).</summary>
    internal const int VerbatimCharactersMax = 900;

    /// <summary>
    /// The reply as the server sent it, with its codes and a space between its lines (RFC 3461 §9.2). Null if no
    /// server sent it. Equality ignores it, because it only spells the other members differently.
    /// </summary>
    internal string? Verbatim { get; init; }

    public bool Equals(HostReply other) => Code == other.Code && Status == other.Status && Text == other.Text;

    public override int GetHashCode() => HashCode.Combine(Code, Status, Text);
}
