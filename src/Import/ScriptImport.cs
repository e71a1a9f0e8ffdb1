using MailCluster.Actors.Sieve;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Shared.Sieve;

namespace MailCluster.Import;

/// <param name="Result">imported, kept (as it is here), unusable (stored inactive), deleted or failed.</param>
/// <param name="Active">True if the import has made it the active script.</param>
/// <param name="Reason">Why it failed or cannot run.</param>
internal sealed record ImportedScript(string Name, string Result, bool Active = false, string? Reason = null)
{
    public const string Imported = "imported";
    public const string Kept = "kept";
    public const string Unusable = "unusable";
    public const string Failed = "failed";
    public const string Deleted = "deleted";
}

/// <summary>
/// Imports the Sieve scripts of an export. It never replaces a script, or the choice of the active one, so an import
/// can be repeated after users have begun to change their filters here.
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

            results.Add(await TryAsync(script.Name, async () =>
            {
                var (content, error) = Read(script);
                var body = NewSieveScript.Of(content) with
                {
                    Activate = error is null && script.IsActive && !stored.Any(static old => old.Active),
                    Unchecked = error is not null,
                };
                await (isDryRun ? Task.CompletedTask : client.SendAsync(
                    HttpMethod.Put, SieveCommand.PathOf(scope, script.Name), body, SieveJson.Default.NewSieveScript,
                    cancellationToken));
                return error is null ? new(script.Name, ImportedScript.Imported, body.Activate)
                    : Unusable(script, error);
            }));
        }

        return results;
    }

    /// <summary>A script that cannot run has an error. It is stored anyway, for its owner to correct.</summary>
    /// <exception cref="CommandException">The script cannot be read, or is too large.</exception>
    public static (byte[] Content, string? Error) Read(SourceScript script)
    {
        var content = script.Read();
        return ScriptRules.CheckBytes(content.Length) is { } refused
            ? throw new CommandException(ExitCode.Refused, refused.Message)
            : (content, ScriptRules.CheckContent(SieveLevel.User, script.Name, content)?.Message);
    }

    public static ImportedScript Unusable(SourceScript script, string error) => new(
        script.Name, ImportedScript.Unusable,
        Reason: script.IsActive ? $"{error} It was the active script, so its rules are off." : error);

    /// <summary>A script that is refused does not stop the import of the others.</summary>
    public static async Task<ImportedScript> TryAsync(string name, Func<Task<ImportedScript>> import)
    {
        try
        {
            return await import();
        }
        catch (CommandException fault) when (fault is { MayPass: false, Code: ExitCode.Refused or ExitCode.NoInput })
        {
            return new(name, ImportedScript.Failed, Reason: fault.Message);
        }
    }

    /// <summary>Returns the lines that tell the administrator about the results.</summary>
    public static IEnumerable<string> Describe(IReadOnlyList<ImportedScript> results)
    {
        string[] done =
        [
            .. results.Where(static script => script.Reason is null).Select(
                static script => script.Name + (script.Active ? " (active)"
                    : script is { Result: ImportedScript.Deleted } ? " (deleted)"
                    : script is { Result: ImportedScript.Kept } ? " (was there already)" : "")),
        ];
        return results.Where(static script => script.Reason is not null)
            .Select(static script => script is { Result: not ImportedScript.Unusable }
                ? $"Warning: the Sieve script {script.Name} was not imported. {script.Reason}"
                : $"Warning: the Sieve script {script.Name} cannot run here and is stored inactive: {script.Reason}")
            .Concat(done.Length > 0 ? [$"Sieve scripts: {string.Join(", ", done)}."] : []);
    }
}
