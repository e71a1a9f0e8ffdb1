using MailCluster.Shared.Text;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Sieve;

/// <summary>The names are the values of a metric's label, in lower case.</summary>
internal enum SieveEffect
{
    Kept,
    Filed,
    Discarded,
    Rejected,
    Redirected,
    Answered,
    Notified,

    /// <summary>An action was left out on purpose, such as the reply to a mailing list.</summary>
    Skipped,

    /// <summary>The script had an error, or an action was not possible.</summary>
    Failed,
}

/// <summary>The scripts' actions on one recipient's copy, for the trace and the metrics.</summary>
internal sealed class FilterReport
{
    private string _text = "";

    public List<SieveEffect> Effects { get; } = [];

    /// <summary>The reason in the trace. It is empty if the scripts only kept the message.</summary>
    public string Reason => _text.Length == 0 ? "" : $"sieve: {_text}";

    /// <summary>The recipient's outcome (invariant I14).</summary>
    public TraceKind Kind => Effects.Contains(SieveEffect.Rejected) ? TraceKind.Returned
        : Effects.Contains(SieveEffect.Discarded) ? TraceKind.Removed : TraceKind.Delivered;

    public void Add(SieveEffect effect, string? text = null)
    {
        Effects.Add(effect);
        if (text is not null)
        {
            // The trace truncates a long reason, so failures come first.
            text = text.AsSpan().ContainsAnyExceptInRange(' ', '~') ? UntrustedText.OneLine(text) : text;
            _text = _text.Length == 0 ? text : effect == SieveEffect.Failed ? $"{text}; {_text}" : $"{_text}; {text}";
        }
    }

    public void Stored(string folder, bool isKeep) =>
        Add(isKeep ? SieveEffect.Kept : SieveEffect.Filed, $"{(isKeep ? "kept in" : "filed into")} \"{folder}\"");
}
