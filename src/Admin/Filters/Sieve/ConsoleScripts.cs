using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Sieve;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>A script as the console edits it.</summary>
/// <param name="Text">The script without the console's last line.</param>
/// <param name="Version">Identifies the stored content. It is empty unless the console wrote that content.</param>
/// <param name="Rules">Set if the rule editor wrote the script.</param>
internal sealed record ConsoleScript(string Name, string Text, string Version = "", List<FilterRule>? Rules = null)
{
    public bool IsActive { get; init; }
}

/// <summary>
/// Saves scripts for the console. Webmail keeps its rules in a script, so the console replaces only what it wrote
/// itself. It ends its scripts with a digest of their text, which no longer matches after another program's change.
/// The shipped roundcube.php checks the same digest, so that Roundcube does not change these scripts either.
/// </summary>
internal sealed class ConsoleScripts(SieveOperations operations)
{
    private const string RulesName = "console";
    private const string RulesLine = "# Written by the rule editor of the MailCluster console: ";
    private const string TextLine = "# Saved in the MailCluster console: ";

    private static readonly SieveOutcome s_foreign = new(
        SieveStatus.AlreadyExists,
        "Another program wrote the script with this name, so the console does not replace it. Choose another name.");

    private static readonly SieveOutcome s_stale = new(
        SieveStatus.AlreadyExists,
        "A script with this name exists, or has changed since this page was opened. Open it again.");

    /// <summary>Replaces the addresses in a script of the rule editor. Returns null for any other script.</summary>
    /// <param name="map">Gets an address, or "@" and a domain. It returns the new one, or null to keep it.</param>
    public static string? Readdress(string content, Func<string, string?> map)
    {
        if (Read("", content).Rules is not { } rules)
        {
            return null;
        }

        var text = FilterRule.Write(rules.Select(rule => rule.Readdress(map)));
        return text == FilterRule.Write(rules) ? content : $"{text}{RulesLine}{DigestOf(text)}\r\n";
    }

    public async Task<Outcome<ConsoleScript>> FindAsync(
        Caller caller, SieveScope scope, string name, CancellationToken cancellationToken)
    {
        var found = await operations.FindAsync(caller, scope, name, cancellationToken);
        return found.IsRefused ? found.Refusal : Read(name, found.Value.Content) with { IsActive = found.Value.Active };
    }

    /// <summary>
    /// Returns the script of the rule editor. If there is none, it returns an empty one with a free name.
    /// </summary>
    public async Task<Outcome<ConsoleScript>> FindRulesAsync(
        Caller caller, SieveScope scope, CancellationToken cancellationToken)
    {
        var listed = await operations.ListAsync(caller, scope, cancellationToken);
        if (listed.IsRefused)
        {
            return listed.Refusal;
        }

        var scripts = listed.Value.Items;
        foreach (var script in scripts.Where(static each => each.Name.StartsWith(RulesName, StringComparison.Ordinal))
            .OrderByDescending(static each => each.Active))
        {
            if ((await FindAsync(caller, scope, script.Name, cancellationToken)).Value is { Rules: not null } own)
            {
                return own;
            }
        }

        var name = Enumerable.Range(1, scripts.Count + 1)
            .Select(static number => number == 1 ? RulesName : FormattableString.Invariant($"{RulesName}-{number}"))
            .First(free => !scripts.Any(script => script.Name == free));
        var mayActivate = true;
        if (scripts.FirstOrDefault(static script => script.Active) is { } active)
        {
            var found = await FindAsync(caller, scope, active.Name, cancellationToken);
            mayActivate = !found.IsRefused && DoesNothing(found.Value.Text);
        }

        return new ConsoleScript(name, "", Rules: []) { IsActive = mayActivate };
    }

    /// <summary>The first rule activates the script, unless another one is active and does something.</summary>
    /// <param name="version">The version that the page showed, so that a position means the same rule.</param>
    public async Task<Refusal?> ChangeRulesAsync(
        Caller caller, SieveScope scope, string version, Action<List<FilterRule>> change,
        CancellationToken cancellationToken)
    {
        var found = await FindRulesAsync(caller, scope, cancellationToken);
        if (found.IsRefused)
        {
            return caller.Require(SieveOperations.PermissionFor(scope, changes: true)) ?? found.Refusal;
        }

        var (script, rules) = (found.Value, found.Value.Rules!);
        change(rules);
        return caller.Require(SieveOperations.PermissionFor(scope, changes: true))
            ?? rules.Select(static rule => rule.Check()).FirstOrDefault(static refusal => refusal is not null)
            ?? await SaveAsync(
                caller, scope, script.Name, FilterRule.Write(rules), RulesLine, version,
                script is { Version: "", IsActive: true }, cancellationToken);
    }

    /// <param name="version">The version of the script that is replaced, or empty for a new script.</param>
    public Task<Refusal?> SaveTextAsync(
        Caller caller, SieveScope scope, string name, string text, string version, bool activates,
        CancellationToken cancellationToken) =>
        SaveAsync(caller, scope, name, text, TextLine, version, activates, cancellationToken);

    /// <summary>Roundcube activates an empty script as soon as a user opens its list of filters.</summary>
    private static bool DoesNothing(string text) =>
        SieveScript.Compile("", SieveLevel.User, Encoding.UTF8.GetBytes(text), out _) is { } script
        && script.Commands.All(static one => one is { Name: "require" } or { Name: "if", Tests: [{ Name: "false" }] });

    private static string DigestOf(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);

    private static ConsoleScript Read(string name, string content)
    {
        var start = content.AsSpan(0, Math.Max(content.Length - 1, 0)).LastIndexOf('\n') + 1;
        var (text, last) = (content[..start], content[start..].TrimEnd());
        var digest = DigestOf(text);
        return last == RulesLine + digest ? new(name, text, digest, FilterRule.Read(text))
            : last == TextLine + digest ? new(name, text, digest)
            : new(name, content);
    }

    private Task<Refusal?> SaveAsync(
        Caller caller, SieveScope scope, string name, string text, string line, string version, bool activates,
        CancellationToken cancellationToken)
    {
        text += text.EndsWith('\n') ? "" : "\r\n";
        return operations.PutAsync(
            caller, scope, name, new($"{text}{line}{DigestOf(text)}\r\n", activates),
            stored => stored is null ? null : Read(name, Encoding.UTF8.GetString(stored.Content)).Version switch
            {
                "" => s_foreign,
                var current => current == version ? null : s_stale,
            },
            cancellationToken);
    }
}
