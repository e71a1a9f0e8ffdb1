using MailCluster.Shared.Limits;

namespace MailCluster.Actors.Limits;

/// <summary>The message rate window of one limit key on one listener.</summary>
internal sealed class BindingCounts(string binding)
{
    private SlidingWindow _window;

    public string Binding { get; } = binding;

    public bool TryTake(uint second, int perMinute) => _window.TryTake(second, perMinute);

    public bool HasMessagesAt(uint second) => !_window.IsEmptyAt(second);
}
