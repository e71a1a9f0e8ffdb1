using System.Runtime.CompilerServices;

namespace MailCluster.Shared.Learning;

/// <summary>
/// A lesson that counts for its own tenant or user, whatever the shared weights say. It applies to mail from the same
/// sender and to mail with mostly the same features. It is stored as its bytes, so the layout must not change.
/// </summary>
internal readonly struct Correction
{
    /// <summary>The lowest hashes are a random sample of the features, which is enough to compare messages.</summary>
    private const int SampleLength = 48;

    /// <summary>Messages with fewer features resemble each other by their header alone.</summary>
    private const int ComparedMin = 30;

    private const double SharedMin = 0.6;

    private readonly JunkReader _teacher;
    private readonly JunkSender _sender;
    private readonly Hashes _lowest;
    private readonly int _count;
    private readonly int _isJunk;

    /// <param name="teacher">Has no user if the lesson counts for the whole tenant.</param>
    public Correction(JunkSample lesson, JunkReader teacher)
    {
        (_teacher, _sender, _isJunk) = (teacher, lesson.Sender, lesson.IsJunk ? 1 : 0);
        _count = Math.Min(lesson.Features.Length, SampleLength);
        lesson.Features.AsSpan(0, _count).CopyTo(_lowest);
    }

    public JunkReader Teacher => _teacher;

    public bool IsJunk => _isJunk != 0;

    public bool AppliesTo(JunkSender sender, ReadOnlySpan<uint> features)
    {
        if (sender.Address != 0 && sender == _sender)
        {
            return true;
        }

        var (own, other, compared, shared) = (0, 0, 0, 0);
        for (; own < _count && other < features.Length; compared++)
        {
            var order = _lowest[own].CompareTo(features[other]);
            shared += order == 0 ? 1 : 0;
            own += order <= 0 ? 1 : 0;
            other += order >= 0 ? 1 : 0;
        }

        return compared >= ComparedMin && shared >= compared * SharedMin;
    }

    [InlineArray(SampleLength)]
    private struct Hashes
    {
        private uint _element;
    }
}
