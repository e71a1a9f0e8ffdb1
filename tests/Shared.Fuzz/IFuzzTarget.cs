namespace MailCluster.Shared.Fuzz;

/// <summary>Feeds arbitrary input to a parser or session. Any exception is a bug.</summary>
public interface IFuzzTarget
{
    /// <summary>The name of the target and of its corpus file, Corpus/NAME.txt.</summary>
    static abstract string Name { get; }

    static abstract void Fuzz(ReadOnlySpan<byte> input);
}
