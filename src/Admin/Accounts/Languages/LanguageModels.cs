using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Accounts.Languages;

internal sealed record NewLanguage(
    [property: Description("A tag such as de or pt-BR. An empty one removes the choice")] string Language);

internal sealed record LanguageView(
    [property: Description("The chosen tag; empty if there is no choice")] string Language,
    [property: Description("The language of system mail, which may come from the last browser, the tenant or the host")]
    string InEffect,
    [property: Description("The languages that this node has")] IReadOnlyList<LanguageOption> Available);

internal sealed record LanguageOption(string Tag, string Name);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewLanguage))]
[JsonSerializable(typeof(LanguageView))]
internal sealed partial class LanguageJson : JsonSerializerContext;
