using MailCluster.Admin.Http;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Mvc;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>The routes by which "move run" and "move verify" read and change both clusters.</summary>
internal static class MovedDataEndpoints
{
    private const string Kinds = "The kind is tenant, domain or user.";

    public static void Map(RouteGroupBuilder admin)
    {
        var (api, large) = (admin.Tagged("Exports"), new RequestSizeLimitAttribute(SettingsImport.OctetsMax));
        api.MapGet("/tenants/{name}/move",
                (string name, Caller caller, MovedSettingOperations settings, CancellationToken cancel) =>
                    settings.ListAsync(caller, name, cancel).OkAsync())
            .Describe("getMoveRoster", "Lists a tenant's domains, groups and users with their ids", 404);
        api.MapGet("/moves/{kind}/{name}/settings",
                (string kind, string name, Caller caller, MovedSettingOperations settings, CancellationToken cancel,
                    bool rows = false) => settings.ReadAsync(caller, kind, name, rows, cancel).OkAsync())
            .Describe("getMovedSettings", "Lists the digests of all settings of one owner", 404)
            .WithDescription($"{Kinds} rows=true adds the values with their secrets, and is audited.");
        api.MapPost("/moves/{kind}/{name}/settings",
                (string kind, string name, SettingChanges request, Caller caller, MovedSettingOperations settings,
                    CancellationToken cancel) => settings.ReplaceAsync(caller, kind, name, request, cancel).OkAsync())
            .Describe("replaceMovedSettings", "Replaces settings with those of another cluster", 404, 409)
            .WithDescription(Kinds).WithMetadata(large);
        api.MapGet("/users/{address}/move/collections",
                (string address, Caller caller, MovedCollectionOperations collections, CancellationToken cancel) =>
                    collections.ListAsync(caller, address, cancel).OkAsync())
            .Describe("getMovedCollections", "Lists a user's collections with the digests of their items", 404);
        api.MapPost("/users/{address}/move/items",
                (string address, ItemSelection selection, Caller caller, MovedCollectionOperations collections,
                    CancellationToken cancel) => collections.ReadAsync(caller, address, selection, cancel).OkAsync())
            .Describe("readMovedItems", "Returns events and contacts exactly as they are stored", 404)
            .WithMetadata(large);
        api.MapPost("/users/{address}/move/collections",
                (string address, MovedCollectionChange change, Caller caller, MovedCollectionOperations collections,
                    CancellationToken cancel) =>
                    collections.ChangeAsync(caller, address, change, cancel).NoContentAsync())
            .Describe("changeMovedCollection", "Changes a collection of a user who is moving here", 404, 409)
            .WithMetadata(large);
    }
}
