using System.Text.Json;
using MailCluster.Actors.Sieve;
using MailCluster.Admin.Migration.Exports;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>Adds Sieve scripts to an export: a file for each, and a list that has their real names.</summary>
internal static class ScriptExport
{
    public const string OfTenant = "sieve/tenant";
    public const string List = "scripts.json";

    /// <param name="mailbox">The result of <see cref="ExportNames.OfMailbox"/>.</param>
    public static string OfUser(string mailbox) => "sieve/users" + mailbox[ExportNames.Mail.Length..];

    public static async Task AddScriptsAsync(
        this ExportArchive archive, string directory, ISieveScripts scripts, SieveOwner owner,
        CancellationToken cancellationToken)
    {
        List<ExportedScript> entries = [];
        foreach (var listed in await scripts.ListAsync(owner, cancellationToken))
        {
            if (await scripts.GetAsync(owner, listed.Name, cancellationToken) is { } script)
            {
                // The number keeps names apart that differ only in case or in replaced characters.
                var file = FormattableString.Invariant($"{entries.Count + 1}-") + string.Concat(
                    script.Name.Take(60).Select(static each => char.IsAsciiLetterOrDigit(each) ? each : '_'))
                        + ".sieve";
                await archive.AddFileAsync($"{directory}/{file}", new MemoryStream(script.Content), script.Modified);
                entries.Add(new(script.Name, file, script.IsActive));
            }
        }

        if (entries.Count > 0)
        {
            await archive.AddLinesAsync(
                $"{directory}/{List}", [JsonSerializer.Serialize([.. entries], SieveJson.Default.ExportedScriptArray)]);
        }
    }
}
