using System.Text.RegularExpressions;

namespace MailCluster.Integration.MailModel;

/// <summary>A message as a remote server received it, or as a mailbox holds it.</summary>
/// <param name="Recipient">The address in RCPT, or the mailbox's.</param>
/// <param name="Sender">The address in MAIL. It is null for a message in a mailbox.</param>
internal sealed partial record SeenMail(string Recipient, string? Sender, string Text)
{
    private readonly string[] _header =
        Folding().Replace(Text.ReplaceLineEndings("\n").Split("\n\n")[0], " ").Split('\n');

    public bool IsInInbox { get; init; }

    public bool IsInSentFolder { get; init; }

    /// <summary>The domains that have signed the message.</summary>
    public IEnumerable<string> Signers =>
        Fields("DKIM-Signature").Select(value => SigningDomain().Match(value).Groups[1].Value);

    public string From => BareAddress().Match(Fields("From").FirstOrDefault() ?? "").Value;

    public bool Mentions(string text) => Text.Contains(text, StringComparison.Ordinal);

    /// <summary>Whether this is the message itself, and not a reply, notification or bounce that it caused.</summary>
    public bool IsCopyOf(ModelMessage message) =>
        Fields("Message-ID").Contains($"<{message.Token}@client.test>", StringComparer.Ordinal);

    /// <summary>Returns the unfolded values of a header field, from the top.</summary>
    public IEnumerable<string> Fields(string name) =>
        from line in _header
        where line.StartsWith($"{name}:", StringComparison.OrdinalIgnoreCase)
        select line[(name.Length + 1)..].Trim();

    public override string ToString() =>
        $"<{Sender}> to <{Recipient}>, From {From}, signed by [{string.Join(' ', Signers)}], "
        + $"subject {Fields("Subject").FirstOrDefault()}";

    [GeneratedRegex(@"\n[ \t]+")]
    private static partial Regex Folding();

    [GeneratedRegex(@"(?:^|;)\s*d=([^;\s]+)")]
    private static partial Regex SigningDomain();

    [GeneratedRegex(@"[^\s<>]+@[^\s<>]+")]
    private static partial Regex BareAddress();
}

internal sealed record QueueEntry(
    string Id, string Message, string Sender, string Recipient, string? LastError, string? Held)
{
    /// <summary>The copy stays in the queue, unlike one that has failed and is about to be bounced.</summary>
    public bool IsWaiting => Held is not null || LastError?.StartsWith("delayed", StringComparison.Ordinal) == true;

    /// <summary>Nothing more happens to the copy. One that was rejected still causes a bounce.</summary>
    public bool IsSettled => IsWaiting || LastError?.Contains("User unknown", StringComparison.Ordinal) == false;
}

internal sealed record TraceEntry(string Event, string? Message, string? Mailbox, string? Recipient, string? Reason);

/// <summary>Everything that can be seen from outside after the traffic of one seed.</summary>
internal sealed record ModelResult(
    List<ModelMessage> Messages, List<SeenMail> Sent, List<SeenMail> Stored, List<QueueEntry> Queued,
    List<TraceEntry> Trace)
{
    /// <summary>The mail for each <see cref="ModelTenant.Vault"/>, which is in neither of the other lists.</summary>
    public List<SeenMail> Archived { get; init; } = [];

    /// <summary>The mail in Sent folders, which is not in <see cref="Stored"/>.</summary>
    public List<SeenMail> InSentFolders { get; init; } = [];
}
