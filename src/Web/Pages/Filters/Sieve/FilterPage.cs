using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Web.Hosting;
using Microsoft.AspNetCore.Components;

namespace MailCluster.Web.Pages.Filters;

/// <summary>The base of the filter pages. Each has a path for a user, for a tenant and for the host.</summary>
public abstract class FilterPage : ConsolePage
{
    [Inject]
    internal ConsoleScripts Scripts { get; set; } = null!;

    internal SieveScope Scope => Visit.Path.Split('/')[1] switch
    {
        "user" => new(User: Address),
        "tenant" => new(Tenant: Query("tenant") ?? ""),
        _ => SieveScope.Host,
    };

    internal bool MayChange => Caller.May(SieveOperations.PermissionFor(Scope, changes: true));

    /// <param name="page">Empty for the list of filters, "/rule" or "/script".</param>
    internal string UrlOf(string page = "", string? parameter = null, string? value = null) => Urls.To(
        $"{(Scope.User is not null ? "/user" : Scope.Tenant is not null ? "/tenant" : "")}/filters{page}",
        ("address", Scope.User), ("tenant", Scope.Tenant), (parameter ?? "", value));

    /// <summary>Returns the position of a rule that counts from 1 as an index, or -1.</summary>
    internal static int IndexOf(string? position) => int.TryParse(
        position, System.Globalization.CultureInfo.InvariantCulture, out var number) && number > 0 ? number - 1 : -1;
}
