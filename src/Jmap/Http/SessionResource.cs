using System.Security.Cryptography;
using System.Text;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Http;

/// <summary>Serves the Session object (RFC 8620 §2), and computes its state.</summary>
internal sealed class SessionResource(CallRunner calls)
{
    /// <summary>Its capabilities contain every limit, so a changed setting changes the state.</summary>
    private static readonly JmapAccount SampleAccount =
        new(default, "", IsPersonal: true, AccessRights.Owner, AccessRights.Owner, default);

    private string? _serverDigest;

    public async ValueTask<Problem?> ServeAsync(JmapRequest request, string[] path)
    {
        if (path.Length > 0)
        {
            return Problem.NotFound;
        }

        // The client's own name for this host is one that it can reach, and whose certificate it has accepted.
        var root = $"{request.Http.Request.Scheme}://{request.Http.Request.Host.ToUriComponent()}/jmap";
        var primary = calls.Capabilities.Values.Where(one => one.Uri != Capability.Core && one.IsIn(request.Primary));
        JsonResponse.Send(request.Http.Response, new JsonObject
        {
            ["capabilities"] = await DescribeServerAsync(),
            ["accounts"] = Map(await request.ListAccountsAsync(), static account => account.Id, Describe),
            ["primaryAccounts"] = Map(primary, static one => one.Uri, _ => request.Primary.Id),
            ["username"] = request.User.Address,
            ["apiUrl"] = root + "/api",
            ["downloadUrl"] = root + "/download/{accountId}/{blobId}/{name}?type={type}",
            ["uploadUrl"] = root + "/upload/{accountId}",
            ["eventSourceUrl"] = root + "/events?types={types}&closeafter={closeafter}&ping={ping}",
            ["state"] = await ReadStateAsync(request),
        });
        return null;
    }

    public async ValueTask<string> ReadStateAsync(JmapRequest request)
    {
        _serverDigest ??= Digest($"{await DescribeServerAsync()}{Describe(SampleAccount)}");
        var text = new StringBuilder(_serverDigest).Append(request.User.Address);
        foreach (var account in await request.ListAccountsAsync())
        {
            text.AppendJoin(
                ' ', "", account.Id, account.Address, (int)account.Rights, (int)account.AnyRights,
                (int)account.SwitchedOff);
        }

        return Digest(text.ToString());
    }

    private static string Digest(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);

    private static JsonObject Map<T>(IEnumerable<T> items, Func<T, string> key, Func<T, JsonNode?> value) =>
        new(items.Select(item => KeyValuePair.Create(key(item), value(item))));

    private async ValueTask<JsonObject> DescribeServerAsync()
    {
        var capabilities = new JsonObject();
        foreach (var (uri, capability) in calls.Capabilities)
        {
            capabilities[uri] = await capability.OfServerAsync();
        }

        return capabilities;
    }

    private JsonObject Describe(JmapAccount account) => new()
    {
        ["name"] = account.Address,
        ["isPersonal"] = account.IsPersonal,
        ["isReadOnly"] = account.IsReadOnly,
        ["accountCapabilities"] = Map(
            calls.Capabilities.Values.Where(one => one.IsIn(account)), static one => one.Uri,
            one => one.OfAccount(account)),
    };
}
