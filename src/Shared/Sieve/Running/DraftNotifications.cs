using System.Globalization;
using System.Text;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve.Running;

/// <summary>
/// Runs "notify" and "denotify" of the draft before RFC 5435, which old scripts of Dovecot and Cyrus use. The options
/// are the recipients, and the message is the body of the notification.
/// </summary>
internal sealed class DraftNotifications(SieveState state, SieveVariables variables, ActionList actions)
{
    /// <summary>A notification must fit in the head of a body, also after its transfer encoding.</summary>
    private const int TextBytesMax = 8 * 1024;

    public void Notify(SieveNode command)
    {
        var recipients = variables.Expand(command.Tag("recipients")?.Value ?? SieveArgument.None)
            .ConvertAll(SieveArguments.Address);
        var format = RawText.Truncate(variables.Expand(command, "message") ?? "$from$: $subject$", TextBytesMax);
        var text = RawText.Truncate(Fill(format), TextBytesMax);
        if (recipients.Count > 0 && state.Need is null)
        {
            var target = new MailtoUri(
                [.. recipients.Distinct(StringComparer.OrdinalIgnoreCase)], [], "New mail notification",
                RawText.ToText(text));
            actions.Add(
                new SieveAction.Notify(target, ImportanceOf(command) ?? 2, null, null)
                {
                    Id = variables.Expand(command, "id"),
                },
                cancelsKeep: false);
        }
    }

    /// <summary>Only the notifications of the same script can be cancelled.</summary>
    public void Cancel(SieveNode command) => actions.Items.RemoveAll(action => action is SieveAction.Notify notify
        && (ImportanceOf(command) ?? notify.Importance) == notify.Importance
        && (command.Matcher is not { } key || (notify.Id is { } id && key.Matches([id], variables, captures: false))));

    private static int? ImportanceOf(SieveNode command) => command.Tag("priority")?.Name switch
    {
        "high" => 1,
        "normal" => 2,
        "low" => 3,
        _ => null,
    };

    private string Fill(string format)
    {
        var (pieces, text) = (format.Split('$'), new StringBuilder());
        for (var at = 0; at < pieces.Length && text.Length < TextBytesMax; at++)
        {
            var value = at > 0 && at < pieces.Length - 1 ? ValueOf(RawText.Lower(pieces[at])) : null;
            text.Append(value is null ? $"{(at > 0 ? "$" : "")}{pieces[at]}" : value + pieces[++at]);
        }

        state.Input.Work.Spend(32L * text.Length);
        return text.ToString();
    }

    /// <summary>Returns null if the text between two dollar signs is no placeholder.</summary>
    private string? ValueOf(string name) => name switch
    {
        "env-from" => RawText.From(state.Input.From),
        "from" or "subject" => state.Fields([name]).FirstOrDefault()?.Decoded ?? "",
        "text" => TextOf(TextBytesMax),
        ['t', 'e', 'x', 't', '[', .. var digits, ']']
            when int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var count) => TextOf(count),
        _ => null,
    };

    private string TextOf(int characters) => RawText.First(
        state.RequireBody()?.Parts.FirstOrDefault(static part => part.Text is not null)?.Text ?? "", characters);
}
