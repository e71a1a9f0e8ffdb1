using System.Buffers;

namespace MailCluster.Testing;

/// <summary>A protocol session with a fake network layer around it. Transcripts are played against it.</summary>
public interface ITranscriptPeer
{
    /// <param name="settings">The settings from the transcript's "options:" line.</param>
    void Start(IReadOnlyDictionary<string, string> settings);

    /// <summary>Consumes as much of the input as possible.</summary>
    /// <returns>The position up to which the input was consumed.</returns>
    SequencePosition Feed(in ReadOnlySequence<byte> input);

    /// <summary>Applies an event such as a timeout or a drain (transcript lines that begin with "!: ").</summary>
    void Happen(string what);

    /// <summary>Returns the "S: …" and "E: …" lines produced since the last call.</summary>
    IReadOnlyList<string> TakeOutput();
}
