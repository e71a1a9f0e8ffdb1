using System.Diagnostics.CodeAnalysis;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Components;

namespace MailCluster.Web.Hosting;

/// <summary>
/// The base of all pages (docs/console-pages.md). A page calls operations with <see cref="Caller"/> and shows their
/// results. It never checks permissions itself. The class is public only because Razor makes every page public.
/// </summary>
public abstract class ConsolePage : ComponentBase
{
    private const int RowsPerPage = 50;

    private readonly List<string> _warnings = [];

    [Inject]
    internal Visit Visit { get; set; } = null!;

    internal Caller Caller => Visit.Session?.Caller is { } caller
        ? caller with { OnWarning = _warnings.Add } : throw new InvalidOperationException("Nobody is logged in.");

    internal CancellationToken Cancel => Visit.Http.RequestAborted;

    /// <summary>The page of a list that the parameter "after" selects.</summary>
    internal PageRequest Paging => new(Query("after"), RowsPerPage);

    /// <summary>The user that the parameter "address" names. Without it, the page is about the caller.</summary>
    internal string Address => Query("address") ?? Caller.Name;

    public sealed override async Task SetParametersAsync(ParameterView parameters)
    {
        if (Visit.Receiver is { Method: var method })
        {
            Visit.Outcome = await method.CreateDelegate<Func<Task<PageResult>>>(this)();
        }

        if (IsRendered(Visit.Outcome))
        {
            await LoadAsync();
        }

        if (IsRendered(Visit.Outcome))
        {
            await base.SetParametersAsync(ParameterView.Empty);
        }
    }

    /// <summary>Reads what the page shows. It also runs after a form was refused.</summary>
    internal virtual Task LoadAsync() => Task.CompletedTask;

    /// <summary>Returns the result of an operation, or replaces the page with an error page.</summary>
    internal static async Task<T> GetAsync<T>(Task<Outcome<T>> operation)
        where T : class
    {
        var outcome = await operation;
        return outcome.IsRefused ? throw new PageRefusedException(outcome.Refusal) : outcome.Value;
    }

    [DoesNotReturn]
    internal static void Stop(Refusal refusal) => throw new PageRefusedException(refusal);

    /// <summary>Keeps a page that only has a form from those whose form the operation would refuse.</summary>
    internal void Require(Permission permission)
    {
        if (Caller.Require(permission) is { } denied)
        {
            Stop(denied);
        }
    }

    /// <summary>Shows an error beside a field.</summary>
    internal static PageResult Invalid(string field, string error) =>
        new PageResult.Refused(Refusal.Invalid("The form", error), field);

    /// <inheritdoc cref="Visit.Query"/>
    internal string? Query(string name) => Visit.Query(name);

    /// <summary>Returns a form field without surrounding spaces. Use Visit.Field for a password.</summary>
    internal string Text(string field) => Visit.Field(field).Trim();

    /// <summary>Like <see cref="Text"/>, but returns null for an empty field.</summary>
    internal string? Optional(string field) => Text(field) is { Length: > 0 } text ? text : null;

    /// <summary>
    /// Refuses a number without a unit in these fields, or returns null. The API reads it as bytes, but a person who
    /// types 500 means MiB or GiB.
    /// </summary>
    internal PageResult? RequireSizeUnit(params string[] fields) =>
        Array.Find(fields, field => Text(field) is [.., >= '0' and <= '9'] and not "0") is { } bare
            ? Invalid(bare, "Add a unit, as in 500 MiB or 5 GiB.") : null;

    internal bool IsChecked(string field) => Text(field).Length > 0;

    /// <summary>Completes a name without a domain, if the parameter "domain" names one.</summary>
    internal string WithDomain(string name) =>
        name.Contains('@', StringComparison.Ordinal) || Query("domain") is not { } domain ? name : $"{name}@{domain}";

    /// <summary>Splits a field at line ends, commas and semicolons.</summary>
    internal string[] Items(string field) => Text(field).Split(
        ['\r', '\n', ',', ';', '\t'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Shows the refusal if there is one. Otherwise goes on to a page and shows the message there.</summary>
    /// <param name="next">The URL of that page. Default: this page.</param>
    internal PageResult Done(Refusal? refusal, string message, string? next = null) =>
        refusal is not null ? new PageResult.Refused(refusal) : new PageResult.Redirect(
            next ?? Visit.Url,
            Visit.Language.Message(message) + (_warnings is [] ? ""
                : " " + PageText.T("Warning: {text}", string.Join(' ', _warnings.Select(Visit.Language.Message)))));

    /// <inheritdoc cref="Done(Refusal?, string, string?)"/>
    internal PageResult Done<T>(Outcome<T> outcome, Func<T, string> message, Func<T, string>? next = null)
        where T : class =>
        outcome.IsRefused ? new PageResult.Refused(outcome.Refusal)
        : Done(null, message(outcome.Value), next?.Invoke(outcome.Value));

    private static bool IsRendered(PageResult? outcome) => outcome is null or PageResult.Show or PageResult.Refused;
}
