using MailCluster.Actors.Sieve;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Sieve;
using MailCluster.Shared.Sieve;

namespace MailCluster.Import;

/// <param name="Result">imported, kept (a script of this name exists), unusable (stored inactive) or failed.</param>
/// <param name="Active">True if the import has made it the active script.</param>
/// <param name="Reason">Why it failed or cannot run.</param>
internal sealed record ImportedScript(string Name, string Result, bool Active = false, string? Reason = null)
{
    public const string Imported = "imported";
    public const string Kept = "kept";
    public const string Unusable = "unusable";
    public const string Failed = "failed";
}

/// <summary>
/// Imports Sieve scripts. It never replaces a script, or the choice of the active one, so an import can be repeated
/// after users have begun to change their filters here.
/// </summary>
internal static class ScriptImport
{
    /// <exception cref="CommandException">The node does not answer.</exception>
    public static async Task<List<ImportedScript>> RunAsync(
        AdminClient client, SieveScope scope, IReadOnlyList<SourceScript> scripts, bool isDryRun,
        CancellationToken cancellationToken)
    {
        List<ImportedScript> results = [];
        var stored = scripts.Count == 0 ? [] : (await client.GetAsync(
            SieveCommand.PathOf(scope), SieveJson.Default.PageSieveScriptView, cancellationToken)).Items;

        // The active script comes last, because it may include the others.
        foreach (var script in scripts.OrderBy(static script => script.IsActive))
        {
            if (stored.Any(other => other.Name == script.Name))
            {
                results.Add(new(script.Name, ImportedScript.Kept));
                continue;
            }

            try
            {
                var path = SieveCommand.PathOf(scope, script.Name);
                var content = script.Read();
                if (ScriptRules.CheckBytes(content.Length) is { } refused)
                {
                    throw new CommandException(ExitCode.Refused, refused.Message);
                }

                // A script that cannot run is kept for its owner to correct.
                var error = ScriptRules.CheckContent(SieveLevel.User, script.Name, content)?.Message;
                var body = NewSieveScript.Of(content) with
                {
                    Activate = error is null && script.IsActive && !stored.Any(static old => old.Active),
                    Unchecked = error is not null,
                };
                if (!isDryRun)
                {
                    await client.SendAsync(
                        HttpMethod.Put, path, body, SieveJson.Default.NewSieveScript, cancellationToken);
                }

                results.Add(error is null ? new(script.Name, ImportedScript.Imported, body.Activate) : new(
                    script.Name, ImportedScript.Unusable,
                    Reason: script.IsActive ? $"{error} It was the active script, so its rules are off." : error));
            }
            catch (CommandException fault)
                when (fault is { MayPass: false, Code: ExitCode.Refused or ExitCode.NoInput })
            {
                results.Add(new(script.Name, ImportedScript.Failed, Reason: fault.Message));
            }
        }

        return results;
    }

    /// <summary>Returns the lines that tell the administrator about the results.</summary>
    public static IEnumerable<string> Describe(IReadOnlyList<ImportedScript> results)
    {
        string[] done =
        [
            .. results.Where(static script => script.Reason is null).Select(
                static script => script.Name + (script.Active ? " (active)"
                    : script is { Result: ImportedScript.Kept } ? " (was there already)" : "")),
        ];
        return results.Where(static script => script.Reason is not null)
            .Select(static script => script is { Result: ImportedScript.Failed }
                ? $"Warning: the Sieve script {script.Name} was not imported. {script.Reason}"
                : $"Warning: the Sieve script {script.Name} cannot run here and is stored inactive: {script.Reason}")
            .Concat(done.Length > 0 ? [$"Sieve scripts: {string.Join(", ", done)}."] : []);
    }
}
