namespace MailCluster.Frontend.Options;

/// <summary>Collects the results of one pass over the configuration.</summary>
/// <param name="describes">Whether to collect the definitions too, for the documentation.</param>
internal sealed class OptionReading(bool describes)
{
    public bool Describes { get; } = describes;

    public List<ConfigurationFault> Faults { get; } = [];

    /// <summary>
    /// Warnings about values that are allowed but not recommended. check-config prints them and serve logs them.
    /// </summary>
    public List<string> Advice { get; } = [];

    public List<OptionDefinition> Definitions { get; } = [];

    public List<GivenSetting> Given { get; } = [];
}

/// <summary>A key or list element that is set, with the key of its definition.</summary>
internal sealed record GivenSetting(string Definition, OptionNode Node);
