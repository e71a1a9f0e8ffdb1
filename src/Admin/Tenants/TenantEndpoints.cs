using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

/// <summary>Customers: whom domains belong to, what they may have in all, and whether they are served.</summary>
internal static class TenantEndpoints
{
    private const string Tag = "Tenants";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/tenants", ListAsync).WithTags(Tag).WithName("listTenants").WithSummary("All tenants, by name");
        admin.MapPost("/tenants", AddAsync).WithTags(Tag).WithName("addTenant").WithSummary("Adds a tenant")
            .WithDescription("It is made with its first domain as well.")
            .ProducesProblem(StatusCodes.Status409Conflict);
        admin.MapGet("/tenants/{name}", FindAsync).WithTags(Tag).WithName("getTenant").WithSummary("One tenant")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPatch("/tenants/{name}", ChangeAsync).WithTags(Tag).WithName("changeTenant")
            .WithSummary("Suspends a tenant, or sets its limits; what is not named stays")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapDelete("/tenants/{name}", RemoveAsync).WithTags(Tag).WithName("removeTenant")
            .WithSummary("Removes a tenant").WithDescription("Refused while it has domains.")
            .ProducesProblem(StatusCodes.Status404NotFound).ProducesProblem(StatusCodes.Status409Conflict);
    }

    /// <summary>Null: it can be a tenant's name.</summary>
    public static ProblemHttpResult? FaultOf(string name) => name.Trim().Length == 0 || name.Length > 255
        || name.Any(char.IsControl)
        ? AdminProblem.Invalid("The tenant's name", "1 to 255 characters, no control characters")
        : null;

    private static async Task<Results<Ok<Page<TenantView>>, ProblemHttpResult>> ListAsync(
        [AsParameters] PageRequest page, ITenantStore tenants, CancellationToken cancellationToken) =>
        page.Fault is { } fault
            ? fault
            : TypedResults.Ok(page.Of(
                await tenants.ListAsync(page.After, page.Asked, cancellationToken), View, row => row.Name));

    private static async Task<Results<Created<TenantView>, ProblemHttpResult>> AddAsync(
        NewTenant tenant, ITenantStore tenants, CancellationToken cancellationToken)
    {
        if (FaultOf(tenant.Name) is { } fault)
        {
            return fault;
        }

        var wanted = new TenantChange(
            null, tenant.TotalStorage, tenant.MaxUsers, tenant.Dmarc, tenant.SearchIndex);
        if (!TryRead(new TenantTerms(), wanted, out var terms, out var problem))
        {
            return problem!;
        }

        var change = await tenants.AddAsync(tenant.Name, terms, cancellationToken);
        return AdminProblem.From(change, "tenant", tenant.Name, "") is { } refusal
            ? refusal
            : TypedResults.Created(
                AdminEndpoints.PathOf("tenants", tenant.Name),
                View(new TenantState(default, tenant.Name, terms, 0)));
    }

    private static async Task<Results<Ok<TenantView>, ProblemHttpResult>> FindAsync(
        string name, HttpRequest request, ITenantStore tenants, CancellationToken cancellationToken) =>
        await tenants.FindAsync(name = PathName.Of(request), cancellationToken) is { } found
            ? TypedResults.Ok(View(found))
            : AdminProblem.NotFound("tenant", name);

    private static async Task<Results<NoContent, ProblemHttpResult>> ChangeAsync(
        string name, HttpRequest request, TenantChange change, ITenantStore tenants,
        CancellationToken cancellationToken)
    {
        name = PathName.Of(request);
        if (!TryRead(new TenantTerms(), change, out _, out var problem))
        {
            return problem!;
        }

        var done = await tenants.ChangeAsync(
            name,
            terms =>
            {
                _ = TryRead(terms, change, out var changed, out _);
                return changed;
            },
            cancellationToken);
        if (AdminProblem.From(done, "tenant", name, "") is { } refusal)
        {
            return refusal;
        }

        if (change.SearchIndex == false && await tenants.FindAsync(name, cancellationToken) is { } found)
        {
            await tenants.ForgetWordsAsync(found.Id, cancellationToken);
        }

        return TypedResults.NoContent();
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> RemoveAsync(
        string name, HttpRequest request, ITenantStore tenants, CancellationToken cancellationToken) =>
        AdminProblem.From(
            await tenants.RemoveAsync(name = PathName.Of(request), cancellationToken), "tenant", name,
            $"{name} has domains; remove them first.") is { } refusal
            ? refusal
            : TypedResults.NoContent();

    /// <param name="change">As an administrator writes it; what is null stays.</param>
    private static bool TryRead(
        TenantTerms terms, TenantChange change, out TenantTerms read, out ProblemHttpResult? problem)
    {
        problem = null;
        read = terms with
        {
            IsSuspended = change.Suspended ?? terms.IsSuspended,
            HasSearchIndex = change.SearchIndex ?? terms.HasSearchIndex,
        };
        if (change.TotalStorage is { } storage)
        {
            if (!LimitText.TryStorage(storage, out var octets) || octets is null)
            {
                problem = AdminProblem.Invalid(
                    "The total storage", "a number of octets, also as 500M or 10G (powers of 1024), or none");
                return false;
            }

            read = read with { TotalOctets = octets == MailboxLimits.None ? null : octets };
        }

        if (change.MaxUsers is { } users)
        {
            if (!LimitText.TryNumber(users, int.MaxValue, out var number) || number is null)
            {
                problem = AdminProblem.Invalid("The number of users", $"1 to {int.MaxValue}, or none");
                return false;
            }

            read = read with { UsersMax = number == MailboxLimits.None ? null : (int)number };
        }

        if (change.Dmarc is { } dmarc)
        {
            var action = Enum.GetValues<DmarcAction>()
                .Where(one => TextOf(one).Equals(dmarc, StringComparison.OrdinalIgnoreCase)).ToArray();
            if (action.Length == 0)
            {
                problem = AdminProblem.Invalid("What DMARC does", "none, junk or refuse");
                return false;
            }

            read = read with { Dmarc = action[0] };
        }

        return true;
    }

    private static TenantView View(TenantState row) => new(
        row.Name, row.Terms.IsSuspended, row.Domains, row.Terms.TotalOctets, row.Terms.UsersMax,
        TextOf(row.Terms.Dmarc), row.Terms.HasSearchIndex);

    private static string TextOf(DmarcAction action) => action.ToString().ToLowerInvariant();
}
