using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores;

namespace MailCluster.Simulation.Objects;

/// <summary>A run in which each body is an object of its own (decision 57).</summary>
internal sealed class DeletionRun(ulong seed, Database empty, DroppedRule dropped) : BucketRun(seed, empty, dropped)
{
    protected override int Steps => 500;

    protected override string ListObjects => "SELECT object FROM body";

    protected override Func<bool> CaptureNeeds(Site site)
    {
        var needs = site.Needs.ToArray();
        return () => needs.All(need => Bucket.GetValueOrDefault(need.Key)?.SequenceEqual(need.Value) == true);
    }

    /// <summary>Body ids come from the database, so a restored one issues them again.</summary>
    protected override async Task DeliverAsync(Site site)
    {
        var content = BitConverter.GetBytes(NextSerial());
        var store = site.Parts.Query("SELECT id FROM history WHERE number = 1")[0];
        var (body, name) = await site.Parts.WriteAsync(
            async session =>
            {
                var id = (await session.NumbersAsync(
                    "UPDATE id_block SET next = next + 1 WHERE kind = 'body' RETURNING next"))[0];
                var drawn = Dropped == DroppedRule.NamesAreRandom ? 0 : BitConverter.ToInt32(content);
                var name = FormattableString.Invariant($"{ObjectNames.PrefixOf(store)}{drawn}-{id:x}");
                await LooseObjects.BeginAsync(session, name, GetUtcNow());
                return (id, name);
            },
            default);
        await site.Parts.PutAsync(name, new MemoryStream(content), default);
        await site.Parts.WriteAsync(
            async session => (await session.RunAsync(LooseObjects.Take, name) == 1
                    || Dropped == DroppedRule.TheCommitTakesTheRow)
                && await session.RunAsync("INSERT INTO body VALUES ($1, 1, -1, x'', $2)", body, name) == 1
                && site.Needs.TryAdd(name, content),
            default);
    }

    protected override Task RemoveAsync(Site site) => site.Parts.WriteAsync(
        async session =>
        {
            if (site.Parts.Query(ListObjects) is not [_, ..] names)
            {
                return false;
            }

            var name = Chance.Of(names);
            long[] body = [ObjectNames.BodyOf(name)];
            await session.RunAsync(LooseObjects.ReleaseOfBodies, body, GetUtcNow().ToUnixTimeMilliseconds());
            await session.RunAsync("DELETE FROM body WHERE id = ANY ($1)", body);
            return site.Needs.Remove(name);
        },
        default);
}
