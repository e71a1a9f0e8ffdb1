namespace MailCluster.Frontend.Options;

/// <summary>One configuration error. A node with any errors lists them all and does not start.</summary>
/// <param name="Key">The full path of the key, separated by colons.</param>
/// <param name="Value">The configured value; null if it was absent or <c>null</c>.</param>
/// <param name="Allowed">A description of the allowed values.</param>
public sealed record ConfigurationFault(string Key, string? Value, string Allowed)
{
    public override string ToString() =>
        Value is null ? $"{Key}: {Allowed}"
        : Storage.Postgres.ConnectionText.HasSecret(Value) ? $"{Key}: this value is not allowed; allowed: {Allowed}"
        : $"{Key}: \"{Value}\" is not allowed; allowed: {Allowed}";
}

/// <summary>The configuration is invalid. <see cref="Faults"/> lists all of its errors.</summary>
public sealed class ConfigurationFaultException(IReadOnlyList<ConfigurationFault> faults)
    : Exception(string.Join(Environment.NewLine, faults))
{
    public IReadOnlyList<ConfigurationFault> Faults { get; } = faults;
}
