using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Admin.Accounts.References;

/// <summary>The references of one kind that a change concerns.</summary>
internal sealed record ReferenceView(
    [property: Description("Such as alias, forwarding, rule, script, grant, sender or administrator")] string Kind,
    string Title,
    [property: Description("The first 1,000")] IReadOnlyList<string> Names,
    int Count,
    [property: Description("True if the change adapts them, so that nothing is left to do")] bool Follows,
    [property: Description("What the change means for them")] string Effect)
{
    /// <summary>The number of names in a note or on a page.</summary>
    public const int ShownMax = 20;

    public static List<ReferenceView> Of(ReferenceReport report) =>
    [
        .. report.Groups.Select(static group => new ReferenceView(
            group.Kind.Kind, group.Kind.Title, group.Names, group.Count, group.Kind.Follows, group.Kind.Effect)),
    ];

    /// <summary>Describes the references that do not follow.</summary>
    public static IEnumerable<string> NotesOf(IEnumerable<ReferenceView> references) =>
        references.Where(static one => !one.Follows).Select(static one => one.Describe(ShownMax));

    public string List(int limit) => string.Join(", ", Names.Take(limit))
        + (Count - Math.Min(limit, Names.Count) is > 0 and var more
            ? FormattableString.Invariant($" and {more:N0} more") : "");

    public string Describe(int limit) => $"{Title}: {List(limit)}. {Effect}";
}

internal sealed record RemovalView(string Name, IReadOnlyList<ReferenceView> References);

internal sealed record UserReferencesView(
    [property: Description("The first 500 aliases and group addresses that lead to the user, also indirectly")]
    IReadOnlyList<string> Aliases,
    [property: Description("What names the user's address, with the effect of a removal. Empty for a mailbox user")]
    IReadOnlyList<ReferenceView> References)
{
    /// <summary>Returns the settings of others that name the user, apart from the aliases.</summary>
    public IEnumerable<ReferenceView> Others() => References.Where(
        static one => one.Kind is "forwarding" or "script" or "grant" or "sender" or "reply" or "other-tenant"
            or "team-script");
}

/// <summary>The output of "user show --json".</summary>
internal sealed record UserDetails(UserView User, ForwardingView Forwarding, UserReferencesView Incoming)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? LoginNames { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RemovalView))]
[JsonSerializable(typeof(UserDetails))]
internal sealed partial class ReferenceJson : JsonSerializerContext;
