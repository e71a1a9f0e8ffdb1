namespace MailCluster.Frontend.Options;

/// <summary>One key of the configuration as docs/configuration.md shows it.</summary>
/// <param name="Key">The full key, with <c>[]</c> for a list element: <c>Smtp.Bindings[].MaxHopCount</c>.</param>
/// <param name="Kind">The type of the value, such as number, duration, text, choice or list.</param>
/// <param name="Allowed">The allowed values, in the same words as the error message.</param>
/// <param name="Default">The default, as it would be written in the file.</param>
/// <param name="Why">What the key does and why the default is what it is.</param>
public sealed record OptionDefinition(string Key, string Kind, string Allowed, string Default, string Why);
