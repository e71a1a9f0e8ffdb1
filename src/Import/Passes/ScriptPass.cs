using MailCluster.Admin.Commands;
using MailCluster.Admin.Filters.Sieve;

namespace MailCluster.Import.Passes;

/// <summary>
/// Carries a user's Sieve scripts over. It follows changes of their texts and of the active script, unless the same
/// thing was changed here.
/// </summary>
internal sealed class ScriptPass(AdminClient client, ImportReport report, CancellationToken cancellationToken)
{
    private const string ActiveKey = "active script";

    private readonly SieveScope _scope = new(report.Mailbox);
    private readonly SettingMarks _marks =
        new(new(client, TimeProvider.System, report.Mailbox), report, cancellationToken);

    private readonly Dictionary<string, string> _here = [];
    private string? _active;

    /// <exception cref="CommandException">The node does not answer.</exception>
    public async Task RunAsync(SourceScripts source)
    {
        await LoadAsync();
        var isUnchanged = DigestOf(_active) == _marks.Find(ActiveKey);
        List<ImportedScript> results = [];
        foreach (var script in source.Items.OrderBy(static script => script.IsActive))
        {
            results.Add(await ScriptImport.TryAsync(script.Name, () => FollowAsync(script)));
        }

        var isComplete = source.IsComplete
            && !results.Exists(static each => each is { Result: ImportedScript.Failed });
        if (source.Items.Any(static script => script.IsActive))
        {
            results[^1] = await ScriptImport.TryAsync(results[^1].Name, () => ActivateAsync(results[^1], isUnchanged));
        }
        else if (isComplete && isUnchanged)
        {
            await DeactivateAsync();
        }

        foreach (var (name, digest) in _here.Where(each => _marks.Find(KeyOf(each.Key)) is not null
            && !results.Exists(result => result.Name == each.Key)))
        {
            if (!isComplete || !report.IsMirror || name == _active || digest != _marks.Find(KeyOf(name)))
            {
                report.Warn($"the Sieve script {name} was not found at the source any more, and stays here"
                    + (name == _active ? " as the active one." : "."));
                continue;
            }

            await WriteAsync(() => client.DeleteAsync(SieveCommand.PathOf(_scope, name), cancellationToken));
            await _marks.RecordAsync(KeyOf(name), null);
            results.Add(new(name, ImportedScript.Deleted));
        }

        report.Scripts.AddRange(results);
    }

    private static string KeyOf(string name) => $"script {name}";

    private static string? DigestOf(string? text) => text is null ? null : SourceKey.Short(text);

    private async Task LoadAsync()
    {
        await _marks.LoadAsync();
        foreach (var script in (await client.GetAsync(
            SieveCommand.PathOf(_scope), SieveJson.Default.PageSieveScriptView, cancellationToken)).Items)
        {
            _active = script.Active ? script.Name : _active;
            _here[script.Name] = SourceKey.Short((await client.GetAsync(
                SieveCommand.PathOf(_scope, script.Name), SieveJson.Default.SieveTextView, cancellationToken)).Content);
        }
    }

    private async Task<ImportedScript> FollowAsync(SourceScript script)
    {
        var (name, (content, error)) = (script.Name, ScriptImport.Read(script));
        var (before, here) = (_marks.Find(KeyOf(name)), _here.GetValueOrDefault(name));
        var now = DigestOf(NewSieveScript.TextOf(content));
        if (now != here && here != before)
        {
            return new(
                name, ImportedScript.Kept,
                Reason: here is null ? "It was deleted here." : "The script of this name here has another text.");
        }

        if (now != here)
        {
            await (error is not null && name == _active ? DeactivateAsync() : Task.CompletedTask);
            await WriteAsync(() => client.SendAsync(
                HttpMethod.Put, SieveCommand.PathOf(_scope, name),
                NewSieveScript.Of(content) with { Unchecked = error is not null }, SieveJson.Default.NewSieveScript,
                cancellationToken));
        }

        await _marks.RecordAsync(KeyOf(name), now);
        return error is not null ? ScriptImport.Unusable(script, error)
            : new(name, now == here ? ImportedScript.Kept : ImportedScript.Imported);
    }

    /// <param name="isUnchanged">True if nobody has chosen another active script here since the last pass.</param>
    private async Task<ImportedScript> ActivateAsync(ImportedScript script, bool isUnchanged)
    {
        var changes = script.Name != _active;
        if (changes && (!isUnchanged || script.Reason is not null))
        {
            await (isUnchanged && script is { Result: ImportedScript.Unusable }
                ? DeactivateAsync() : Task.CompletedTask);
            report.Warn($"the active Sieve script is {script.Name} at the source, but {_active ?? "none"} here.");
            return script;
        }

        if (changes)
        {
            await WriteAsync(
                () => client.PostAsync($"{SieveCommand.PathOf(_scope, script.Name)}/activate", cancellationToken));
        }

        await _marks.RecordAsync(ActiveKey, DigestOf(_active = script.Name));
        return script with { Active = changes };
    }

    private async Task DeactivateAsync()
    {
        if (_active is not null)
        {
            await WriteAsync(() => client.PostAsync($"{SieveCommand.PathOf(_scope)}/deactivate", cancellationToken));
            report.Warn($"the Sieve script {_active} is no longer active, because of a change at the source.");
            await _marks.RecordAsync(ActiveKey, _active = null);
        }
    }

    private Task WriteAsync(Func<Task> write) => report.DryRun ? Task.CompletedTask : write();
}
