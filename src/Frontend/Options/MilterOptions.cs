using System.Collections.Immutable;
using MailCluster.Remote.Milter;

namespace MailCluster.Frontend.Options;

/// <summary>What becomes of a message that a milter could not judge.</summary>
public enum MilterFallback
{
    Accept,

    /// <summary>451 4.7.1.</summary>
    Defer,

    /// <summary>550 5.7.1.</summary>
    Refuse,
}

/// <summary>What becomes of a message that is too big for a milter.</summary>
public enum TooBigForMilter
{
    Accept,

    /// <summary>552 5.3.4.</summary>
    Refuse,
}

/// <summary>One filter of an SMTP binding.</summary>
public sealed record MilterOptions
{
    /// <summary>Null only while the configuration is at fault.</summary>
    public required MilterAddress? Address { get; init; }

    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);

    public long MaxMessageSize { get; init; } = 36 * 1024 * 1024;

    public TooBigForMilter WhenTooBig { get; init; }

    public MilterFallback WhenUnavailable { get; init; } = MilterFallback.Defer;

    /// <summary>A message is junk when the filter adds one of these fields, each written "Name: value".</summary>
    public ImmutableArray<string> JunkFields { get; init; } = JunkField.Defaults;

    internal static MilterOptions Read(OptionReader reader)
    {
        var text = reader.Text("Address", "",
            "Where the filter listens: \"inet:port@host\", \"host:port\" or \"unix:/path\".", "none: it must be given");
        if (!MilterAddress.TryParse(text, out var address))
        {
            reader.Fault("Address", "\"inet:port@host\", \"host:port\" or \"unix:/path\"; there is no default");
        }

        var preset = new MilterOptions { Address = address };
        return preset with
        {
            Timeout = reader.Duration("Timeout", preset.Timeout, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(4),
                "For one message, from the connection to the verdict; each answer but the last has 30 seconds of it. A client waits "
                    + "10 minutes for its 250 (RFC 5321 §4.5.3.2.6), but filters that need more than seconds are in trouble."),
            MaxMessageSize = reader.Size("MaxMessageSize", preset.MaxMessageSize, 1024, int.MaxValue,
                "A bigger message is not shown to the filter. As much as a binding takes by default, so that nothing passes unseen."),
            WhenTooBig = reader.Choice("WhenTooBig", preset.WhenTooBig,
                "What becomes of a message above MaxMessageSize: it is accepted without the filter, or refused with 552."),
            WhenUnavailable = reader.Choice("WhenUnavailable", preset.WhenUnavailable,
                "What becomes of a message when the filter is away, too slow or breaks the protocol: accepted without it, deferred "
                    + "with 451 4.7.1 (nothing is lost and nothing passes unseen), or refused with 550."),
            JunkFields = ReadJunkFields(reader),
        };
    }

    private static ImmutableArray<string> ReadJunkFields(OptionReader reader)
    {
        var fields = reader.Texts("JunkFields", JunkField.Defaults,
            "A message is junk when this filter adds one of these header fields. Case is ignored, the value has to begin "
                + "with the given words, and a name alone matches any value. With an empty list only a quarantine makes junk.");
        if (fields.Any(static text => JunkField.Parse(text) is null))
        {
            reader.Fault("JunkFields", "a list of header fields such as \"X-Spam: Yes\"");
        }

        return fields;
    }
}
