using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Files;
using MailCluster.Calendars.Scheduling;
using MailCluster.Shared;
using Microsoft.Net.Http.Headers;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>Sends a collection as one file, while it is read from the store.</summary>
internal sealed class CollectionDownload(ICollectionStore store, Collection collection, CollectionFile file) : IResult
{
    public bool IsAttachment { get; init; }

    /// <summary>Leaves out the private events of the person whose mailbox this was.</summary>
    public bool OmitsPersonalEvents { get; init; }

    /// <summary>The tenant whose share of the database is used. Public feeds use the host's.</summary>
    public TenantId? Tenant { get; init; }

    /// <summary>Is called when the response has ended or failed.</summary>
    public Action? Ended { get; init; }

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        using var share = new BulkReads(Tenant);
        var response = httpContext.Response;
        try
        {
            var items = await store.ListItemsAsync(collection, default, httpContext.RequestAborted);
            response.ContentType = file.MediaType;
            if (IsAttachment)
            {
                var name = CollectionNames.Unused(collection.DisplayName, []) + file.Extension;
                response.Headers.ContentDisposition =
                    new ContentDispositionHeaderValue("attachment") { FileName = name }.ToString();
                response.Headers.CacheControl = "no-store";
            }

            // The request's thread also serves the sockets of mail clients.
            await Task.Run(() => WriteAsync(items, response.Body, httpContext.RequestAborted));
        }
        catch (StoreUnavailableException) when (response.HasStarted)
        {
            // Only a broken connection tells the client that the file is incomplete.
            httpContext.Abort();
        }
        finally
        {
            Ended?.Invoke();
        }
    }

    private async Task WriteAsync(IEnumerable<CollectionItem> items, Stream body, CancellationToken cancellationToken)
    {
        var output = new BufferedStream(body, 64 * 1024);
        await output.WriteAsync(file.Begin(), cancellationToken);
        await foreach (var item in store.ReadAsync(
            collection, items.OrderBy(static item => item.Version), cancellationToken))
        {
            if (OmitsPersonalEvents && TeamEvents.IsPersonal(item))
            {
                continue;
            }

            await output.WriteAsync(file.Add(item.Data!), cancellationToken);
        }

        await output.WriteAsync(file.End(), cancellationToken);
        await output.FlushAsync(cancellationToken);
    }
}
