using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Exports;

/// <summary>The routes of <see cref="ExportOperations"/>.</summary>
internal static class ExportEndpoints
{
    private const string Contents =
        "The response is a tar archive with users.csv, aliases.csv and a directory mail/DOMAIN/NAME for each mailbox. "
        + "Calendars and address books are in collections/DOMAIN/NAME. "
        + "The last file is export.json. If the export fails, the connection is broken off before that file.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Exports");
        api.MapGet("/mailboxes/{address}/export",
                (string address, [AsParameters] ExportRequest request, Caller caller, ExportOperations exports,
                    CancellationToken cancel) => SendAsync(exports.OfMailboxAsync(caller, address, request, cancel)))
            .Describe("exportMailbox", "Exports a mailbox as Maildir or mbox", 404, 429)
            .WithDescription(Contents).Produces<Stream>(contentType: MailExport.MediaType);
        api.MapGet("/tenants/{name}/export",
                (string name, [AsParameters] ExportRequest request, Caller caller, ExportOperations exports,
                    CancellationToken cancel) => SendAsync(exports.OfTenantAsync(caller, name, request, cancel)))
            .Describe("exportTenant", "Exports the users, aliases and mail of a tenant", 404, 429)
            .WithDescription(Contents).Produces<Stream>(contentType: MailExport.MediaType);
    }

    private static async Task<IResult> SendAsync(Task<Outcome<MailExport>> operation)
    {
        var outcome = await operation;
        return outcome.IsRefused ? outcome.Refusal.ToProblem() : new ExportResult(outcome.Value);
    }
}
