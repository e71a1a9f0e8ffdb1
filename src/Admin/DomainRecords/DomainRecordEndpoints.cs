using MailCluster.Actors.Storage;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Text;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

/// <summary>What a domain publishes in DNS, and the keys that sign its mail.</summary>
internal static class DomainRecordEndpoints
{
    private const string Tag = "Domains";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapPost("/domains/{domain}/dns", CheckAsync).WithTags(Tag).WithName("checkDomainRecords")
            .WithSummary("Records that the domain should publish, and which are there and right")
            .WithDescription(
                "Makes the domain's first keys for DKIM. A key signs from the moment on when its record is found to be right.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapGet("/domains/{domain}/keys", ListAsync).WithTags(Tag).WithName("listSigningKeys")
            .WithSummary("Keys that sign mail of the domain").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/domains/{domain}/keys", AddAsync).WithTags(Tag).WithName("addSigningKeys")
            .WithSummary("Makes new keys, to take the place of others once their records are published")
            .ProducesProblem(StatusCodes.Status404NotFound).ProducesProblem(StatusCodes.Status409Conflict);
        admin.MapDelete("/domains/{domain}/keys/{selector}", RemoveAsync).WithTags(Tag).WithName("removeSigningKey")
            .WithSummary("Removes a key; what it has signed is good for as long as its record is there")
            .ProducesProblem(StatusCodes.Status404NotFound);
    }

    private static async Task<Results<Ok<DomainRecordsView>, ProblemHttpResult>> CheckAsync(
        string domain, IDirectoryStore directory, ISigningKeyStore store, DomainRecords records, MailHosts hosts,
        TimeProvider time, CancellationToken cancellationToken)
    {
        if (await directory.FindDomainAsync(domain, cancellationToken) is null)
        {
            return AdminProblem.NotFound("domain", domain);
        }

        var name = DomainName.ToAscii(domain);
        var keys = await store.ListAsync(name, cancellationToken);
        if (keys.IsEmpty)
        {
            await MakeAsync(name, store, time, cancellationToken);
            keys = await store.ListAsync(name, cancellationToken);
        }

        var found = await records.CheckAsync(domain, hosts, keys, cancellationToken);
        foreach (var key in keys.Where(key => !key.IsActive && found.Any(record =>
            record.Name == SigningKeys.RecordName(key) && record.State == RecordState.Right)))
        {
            await store.SetActiveAsync(name, key.Selector, isActive: true, cancellationToken);
        }

        return TypedResults.Ok(new DomainRecordsView(
        [
            .. found.Select(static record => new DomainRecordView(
                record.Name, record.Type, record.Wanted, record.Found,
                record.State.ToString().ToLowerInvariant(), record.Why)),
        ]));
    }

    private static async Task<Results<Ok<SigningKeysView>, ProblemHttpResult>> ListAsync(
        string domain, IDirectoryStore directory, ISigningKeyStore store, CancellationToken cancellationToken) =>
        await directory.FindDomainAsync(domain, cancellationToken) is null
            ? AdminProblem.NotFound("domain", domain)
            : TypedResults.Ok(await ViewAsync(DomainName.ToAscii(domain), store, cancellationToken));

    private static async Task<Results<Ok<SigningKeysView>, ProblemHttpResult>> AddAsync(
        string domain, IDirectoryStore directory, ISigningKeyStore store, TimeProvider time,
        CancellationToken cancellationToken)
    {
        if (await directory.FindDomainAsync(domain, cancellationToken) is null)
        {
            return AdminProblem.NotFound("domain", domain);
        }

        var name = DomainName.ToAscii(domain);
        var change = await MakeAsync(name, store, time, cancellationToken);
        return AdminProblem.From(change, "key", name, "The domain has too many keys; remove old ones.") is { } problem
            ? problem : TypedResults.Ok(await ViewAsync(name, store, cancellationToken));
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> RemoveAsync(
        string domain, string selector, ISigningKeyStore store, CancellationToken cancellationToken) =>
        await store.RemoveAsync(DomainName.ToAscii(domain), selector, cancellationToken) == DirectoryChange.Done
            ? TypedResults.NoContent() : AdminProblem.NotFound("key", selector);

    /// <summary>One of each algorithm: not all receivers know Ed25519 (RFC 8463 §3).</summary>
    private static async Task<DirectoryChange> MakeAsync(
        string domain, ISigningKeyStore store, TimeProvider time, CancellationToken cancellationToken)
    {
        foreach (var algorithm in (string[])[SigningKeys.Rsa, SigningKeys.Ed25519])
        {
            var change = await store.AddAsync(
                SigningKeys.Make(domain, algorithm, time.GetUtcNow()), cancellationToken);
            if (change != DirectoryChange.Done)
            {
                return change;
            }
        }

        return DirectoryChange.Done;
    }

    private static async Task<SigningKeysView> ViewAsync(
        string domain, ISigningKeyStore store, CancellationToken cancellationToken) =>
        new([
            .. (await store.ListAsync(domain, cancellationToken)).Select(static key => new SigningKeyView(
                key.Selector, key.Algorithm, key.Made, key.IsActive, SigningKeys.RecordName(key),
                SigningKeys.RecordText(key))),
        ]);
}
