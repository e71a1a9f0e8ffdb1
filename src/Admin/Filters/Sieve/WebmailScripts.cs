using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Sieve;

namespace MailCluster.Admin.Filters.Sieve;

internal sealed record WebmailRule(string Name, bool IsOn);

/// <summary>
/// Lets the console show the rules of an active script that Roundcube wrote, and end its Out of Office. Roundcube
/// begins a rule with the lines "# rule:[name]", "if test" and "{". It turns a rule off as "if false # test".
/// </summary>
internal sealed partial class WebmailScripts(SieveOperations operations, TimeProvider time)
{
    private const string NameStart = "# rule:[";
    private const string RuleStart = "if ";
    private const string DisabledRuleStart = "if false # ";

    public async Task<WebmailRule[]> ListRulesAsync(
        Caller caller, SieveScope scope, CancellationToken cancellationToken)
    {
        var active = await FindActiveAsync(caller, scope, cancellationToken);
        var lines = (active?.Text ?? "").Split('\n', StringSplitOptions.TrimEntries);
        List<WebmailRule> rules = [];
        foreach (var (line, next) in lines.Zip(lines.Skip(1)))
        {
            if (line.StartsWith(NameStart, StringComparison.Ordinal) && line.EndsWith(']'))
            {
                var isOff = next.StartsWith(DisabledRuleStart, StringComparison.Ordinal);
                rules.Add(new(line[NameStart.Length..^1], !isOff));
            }
        }

        return [.. rules];
    }

    /// <summary>Returns whether <see cref="TurnOffReplyAsync"/> would find something to turn off.</summary>
    public async Task<bool> HasReplyAsync(Caller caller, SieveScope scope, CancellationToken cancellationToken) =>
        await FindActiveAsync(caller, scope, cancellationToken) is { } active && WithoutReply(active.Text) is not null;

    /// <summary>
    /// Activates a copy of the active script in which the out-of-office rules are off. The script itself is kept.
    /// </summary>
    public async Task<Refusal?> TurnOffReplyAsync(Caller caller, SieveScope scope, CancellationToken cancellationToken)
    {
        if (await FindActiveAsync(caller, scope, cancellationToken) is not { } active
            || WithoutReply(active.Text) is not { } text)
        {
            return null;
        }

        var stem = CopyNumber().Replace(active.Name, "");
        var name = Enumerable.Range(2, active.AllNames.Length + 1)
            .Select(number => FormattableString.Invariant($"{stem}-{number}"))
            .First(free => !active.AllNames.Contains(free));
        return await operations.PutAsync(
            caller, scope, name, new(text, true), static stored => stored is null ? null : ScriptRules.AlreadyExists,
            cancellationToken);
    }

    [GeneratedRegex(@"-[0-9]{1,3}\z")]
    private static partial Regex CopyNumber();

    /// <summary>
    /// Turns off each whole rule that answers every message, because it may also discard or redirect the mail of the
    /// absence. Returns null if the script has no such rule in Roundcube's layout.
    /// </summary>
    private string? WithoutReply(string text)
    {
        if (SieveScript.Compile("", SieveLevel.User, Encoding.UTF8.GetBytes(text), out _) is not { } script)
        {
            return null;
        }

        var lines = text.Split('\n');
        var starts = ReachedCommands.Of(script, time.GetLocalNow())
            .Where(static reached => reached.Command.Name == "vacation" && reached.Outermost.Name == "if"
                && reached.Outermost.Block.Contains(reached.Command)
                && !ReachedCommands.DependsOnMessage(reached.Outermost.Tests[0]))
            .Select(static reached => reached.Outermost.Line - 1).Distinct()
            .Where(at => at + 1 < lines.Length && lines[at].StartsWith(RuleStart, StringComparison.Ordinal)
                && !lines[at].Contains('{', StringComparison.Ordinal) && lines[at + 1].Trim() == "{")
            .ToList();
        foreach (var at in starts)
        {
            lines[at] = DisabledRuleStart + lines[at][RuleStart.Length..];
        }

        return starts.Count == 0 ? null : string.Join('\n', lines);
    }

    /// <summary>Also returns null if the caller may not read the scripts, like a member of a shared mailbox.</summary>
    private async Task<ActiveScript?> FindActiveAsync(
        Caller caller, SieveScope scope, CancellationToken cancellationToken)
    {
        var scripts = (await operations.ListAsync(caller, scope, cancellationToken)).Value?.Items ?? [];
        if (scripts.FirstOrDefault(static script => script.Active) is not { } active)
        {
            return null;
        }

        var found = await operations.FindAsync(caller, scope, active.Name, cancellationToken);
        return found.IsRefused
            ? null : new(active.Name, found.Value.Content, [.. scripts.Select(static script => script.Name)]);
    }

    private sealed record ActiveScript(string Name, string Text, string[] AllNames);
}
