using MailCluster.Objects;

namespace MailCluster.Simulation.Objects;

/// <summary>A view of a bucket that can give wrong answers to reads. The objects themselves stay intact.</summary>
internal sealed class SpoiledBucket(IObjectStore bucket, SortedDictionary<string, byte[]> objects, Chance chance)
    : IObjectStore
{
    /// <summary>The share of reads that get a wrong answer.</summary>
    public int Percent { get; set; }

    /// <summary>If true, the owner file is missing too, as when the server has lost its own database.</summary>
    public bool HidesMarker { get; set; }

    public int Spoiled { get; private set; }

    public async Task<long?> GetAsync(
        string name, long offset, long octets, Stream target, CancellationToken cancellationToken)
    {
        var answer = new MemoryStream();
        var size = await bucket.GetAsync(name, offset, octets, answer, cancellationToken);
        var isMarker = name == ObjectStores.MarkerName;
        if (isMarker && HidesMarker)
        {
            return null;
        }

        if (isMarker || size is null || chance.Below(100) >= Percent)
        {
            target.Write(answer.ToArray());
            return size;
        }

        Spoiled++;
        if (Spoil(name) is not { } wrong)
        {
            return null;
        }

        target.Write([.. wrong.Skip((int)offset).Take((int)octets)]);
        return wrong.Length;
    }

    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) =>
        bucket.PutAsync(name, content, cancellationToken);

    public Task<long?> SizeAsync(string name, CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<IReadOnlyList<ListedObject>> ListAsync(
        string prefix, string? after, CancellationToken cancellationToken) => throw new NotSupportedException();

    public void Dispose()
    {
    }

    /// <summary>Returns the object as missing, short, damaged or foreign.</summary>
    private byte[]? Spoil(string name) => chance.Below(4) switch
    {
        0 => null,
        1 => objects[name][..chance.Below(objects[name].Length)],
        2 => Array.ConvertAll(objects[name], static octet => (byte)~octet),
        _ => chance.Of(objects.Where(other => other.Key != name).ToList()).Value,
    };
}
