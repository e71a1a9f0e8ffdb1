namespace MailCluster.Shared.Mime;

/// <summary>Passes a message through one header filter and then through another.</summary>
internal sealed class ChainedFilter(IHeaderFilter first, IHeaderFilter second) : IHeaderFilter
{
    private const int PieceOctets = 512;

    public bool IsOver => first.IsOver && second.IsOver;

    public void Add(ReadOnlySpan<byte> octets)
    {
        first.Add(octets);
        PassOn();
    }

    public int Read(Span<byte> destination) => second.Read(destination);

    public void End()
    {
        first.End();
        PassOn();
        second.End();
    }

    private void PassOn()
    {
        Span<byte> piece = stackalloc byte[PieceOctets];
        while (first.Read(piece) is > 0 and var length)
        {
            second.Add(piece[..length]);
        }
    }
}
