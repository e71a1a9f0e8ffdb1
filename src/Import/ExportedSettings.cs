using System.Security.Cryptography;
using System.Text.Json;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Import.Users;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Import;

/// <summary>Reads the settings of an export, and sends them to a node. The passphrase stays on this machine.</summary>
internal sealed class ExportedSettings
{
    private readonly string _root;
    private readonly int _parts;
    private readonly ExportKey? _key;

    /// <summary>The tenant has a provider, and the export is older than permanent ids.</summary>
    private readonly bool _lacksIds;

    /// <summary>Reads every part once, so that a wrong passphrase or a damaged file stops the import early.</summary>
    /// <exception cref="SourceFault">A part cannot be read.</exception>
    public ExportedSettings(string root, ExportSummary summary, string? passphrase)
    {
        (_root, _parts) = (root, summary.SettingsParts);
        _key = passphrase is null ? null
            : summary.Salt is { } salt && System.Buffers.Text.Base64.IsValid(salt)
                ? new ExportKey(passphrase, Convert.FromBase64String(salt))
                : throw new SourceFault("The export was made without --with-secrets.");
        var columns = Enumerable.Range(1, _parts).SelectMany(Read).SelectMany(static entry => entry.Tables.Values)
            .SelectMany(static rows => rows).SelectMany(static row => row.Keys).ToHashSet();
        _lacksIds = columns.Overlaps(["issuer", "external_id", "given_name"])
            && !columns.Contains(DeclaredColumn.PermanentIdName);
    }

    /// <param name="request">The options of each request.</param>
    public async Task ImportAsync(
        AdminClient client, Terminal terminal, string tenant, SettingsImport request,
        CancellationToken cancellationToken)
    {
        if (_lacksIds)
        {
            terminal.Error.WriteLine(
                "Warning: an export of version 0.7.0 has no ids. The old SCIM ids get 404 here, and single sign-on has "
                + "a new redirect URI. \"move run --cluster\", a backup or an export of 0.8.0 brings the ids.");
        }

        // An export without settings sends an empty part, which tells the node that the scripts have been imported.
        for (var part = 1; part <= Math.Max(_parts, 1); part++)
        {
            var view = await client.PostAsync(
                $"tenants/{AdminClient.Escape(tenant)}/settings/import",
                request with { Entries = part <= _parts ? Read(part) : [] },
                ExportJson.Default.SettingsImport, ExportJson.Default.SettingsImportView, cancellationToken);
            foreach (var notes in view.Notes.GroupBy(static note => (note.Setting, note.Problem)))
            {
                var what = $"{notes.Key.Setting} of {string.Join(", ", notes.Select(static n => n.Owner).Distinct())}";
                if (notes.Key.Problem is { } problem)
                {
                    // A long list of owners is cut off, which must not hide the reason.
                    terminal.Error.WriteLine(
                        $"Warning: not imported: {SourceFiles.Visible(what)}: {SourceFiles.Visible(problem)}.");
                }
                else
                {
                    terminal.Line(SourceFiles.Visible($"{(request.DryRun ? "Would import" : "Imported")}: {what}."));
                }
            }
        }
    }

    private List<SettingsEntry> Read(int part)
    {
        var file = _key is null ? ExportNames.OfSettings(part) : ExportNames.OfSecrets(part);
        var path = Path.Combine(_root, file);
        try
        {
            var content = new FileInfo(path).Length <= SettingsImport.OctetsMax ? File.ReadAllBytes(path) : [];
            var json = _key?.Open(file, content) ?? content;
            return JsonSerializer.Deserialize(json, ExportJson.Default.ListSettingsEntry) is { } entries
                && SettingsImportOperations.Check(new(entries, [])) is null
                ? entries
                : throw new JsonException();
        }
        catch (CryptographicException)
        {
            throw new SourceFault($"The passphrase is wrong, or {file} was changed.");
        }
        catch (JsonException)
        {
            throw new SourceFault($"{file} is damaged.");
        }
    }
}
