namespace MailCluster.Shared.Smtp.Client;

/// <summary>A copy of a remote server's reply, or a locally generated result that takes the place of one.</summary>
/// <param name="Code">The three-digit reply code (RFC 5321 §4.2.1); 0 if the result was generated locally.</param>
/// <param name="Status">
/// The enhanced status code (RFC 3463). If the server sent none, it is derived from the reply code.
/// </param>
/// <param name="Text">
/// The reply's lines joined into one, without codes or control characters, and truncated to
/// <see cref="TextCharactersMax"/>.
/// </param>
public readonly record struct HostReply(int Code, string Status, string Text)
{
    public const int TextCharactersMax = 500;

    /// <summary>Short enough that the reply and a header field name fit on one line (RFC 5322 §2.1.1).</summary>
    internal const int VerbatimCharactersMax = 900;

    /// <summary>
    /// The reply as the server sent it, with its codes and a space between its lines (RFC 3461 §9.2). Null if no
    /// server sent it. Equality ignores it, because it only spells the other members differently.
    /// </summary>
    internal string? Verbatim { get; init; }

    public bool Equals(HostReply other) => Code == other.Code && Status == other.Status && Text == other.Text;

    public override int GetHashCode() => Code;
}
