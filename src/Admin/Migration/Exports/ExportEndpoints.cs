using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Mvc;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>The routes of <see cref="ExportOperations"/>.</summary>
internal static class ExportEndpoints
{
    private const string Contents =
        "The response is a tar archive with users.csv, aliases.csv and a directory mail/DOMAIN/NAME for each mailbox. "
        + "Calendars and address books are in collections/DOMAIN/NAME, filters in sieve, and settings in settings. "
        + "The last file is export.json, which names the messages whose content the export lacks. If the export "
        + "fails, the connection is broken off before that file.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Exports");
        api.MapGet("/mailboxes/{address}/export",
                (string address, [AsParameters] ExportRequest request, Caller caller, ExportOperations exports,
                    CancellationToken cancel) =>
                    SendAsync(exports.OfMailboxAsync(caller, address, request, null, cancel)))
            .Describe("exportMailbox", "Exports a mailbox as Maildir or mbox", 404, 409, 429)
            .WithDescription(Contents).Produces<Stream>(contentType: MailExport.MediaType);
        api.MapGet("/tenants/{name}/export",
                (string name, [AsParameters] ExportRequest request, Caller caller, ExportOperations exports,
                    CancellationToken cancel) =>
                    SendAsync(exports.OfTenantAsync(caller, name, request, null, cancel)))
            .Describe("exportTenant", "Exports the users, aliases and mail of a tenant", 404, 409, 429)
            .WithDescription(Contents).Produces<Stream>(contentType: MailExport.MediaType);
        api.MapPost("/mailboxes/{address}/export",
                (string address, SecretExportRequest request, Caller caller, ExportOperations exports,
                    CancellationToken cancel) =>
                    SendAsync(exports.OfMailboxAsync(caller, address, request.Options, request.Passphrase, cancel)))
            .Describe(
                "exportMailboxWithSecrets", "Exports a mailbox with its secrets under a passphrase", 404, 409, 429)
            .WithDescription(Contents).Produces<Stream>(contentType: MailExport.MediaType);
        api.MapPost("/tenants/{name}/export",
                (string name, SecretExportRequest request, Caller caller, ExportOperations exports,
                    CancellationToken cancel) =>
                    SendAsync(exports.OfTenantAsync(caller, name, request.Options, request.Passphrase, cancel)))
            .Describe("exportTenantWithSecrets", "Exports a tenant with its secrets under a passphrase", 404, 409, 429)
            .WithDescription(Contents).Produces<Stream>(contentType: MailExport.MediaType);
        api.MapGet("/mailboxes/{address}/export/preview",
                (string address, Caller caller, ExportOperations exports, CancellationToken cancel) =>
                    exports.PreviewMailboxAsync(caller, address, cancel).OkAsync())
            .Describe("previewMailboxExport", "Shows what an export of the mailbox has and leaves out", 404);
        api.MapGet("/tenants/{name}/export/preview",
                (string name, Caller caller, ExportOperations exports, CancellationToken cancel) =>
                    exports.PreviewTenantAsync(caller, name, cancel).OkAsync())
            .Describe("previewTenantExport", "Shows what an export of the tenant has and leaves out", 404);
        api.MapPost("/tenants/{name}/settings/import",
                (string name, SettingsImport import, Caller caller, SettingsImportOperations imports,
                    CancellationToken cancel) => imports.ImportAsync(caller, name, import, cancel).OkAsync())
            .Describe("importSettings", "Adds the settings of an export that a tenant and its users lack", 404)
            .WithMetadata(new RequestSizeLimitAttribute(SettingsImport.OctetsMax));
    }

    private static async Task<IResult> SendAsync(Task<Outcome<MailExport>> operation)
    {
        var outcome = await operation;
        return outcome.IsRefused ? outcome.Refusal.ToProblem() : new ExportResult(outcome.Value);
    }
}
