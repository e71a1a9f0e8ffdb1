using MailCluster.Actors.Storage;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>Allocates ids from <see cref="IdBlocks"/> and reserves further blocks for this node.</summary>
internal sealed class PostgresIds(string kind, long first, ReadPool pool)
{
    private readonly IdBlocks _blocks = new(kind, first);

    public static async ValueTask<long> LeaseAsync(
        NpgsqlConnection connection, string kind, CancellationToken cancellationToken)
    {
        await using var lease = new NpgsqlCommand(IdBlocks.Take, connection)
        {
            Parameters = { new() { Value = IdBlocks.Size }, new() { Value = kind } },
        };
        return (long)(await lease.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false))!;
    }

    /// <exception cref="StoreUnavailableException">The ids ran out because no new block could be reserved.</exception>
    public long Next()
    {
        var id = _blocks.Next(out var mustAsk);
        if (mustAsk)
        {
            _ = AskAsync();
        }

        return id;
    }

    private async Task AskAsync()
    {
        var block = 0L;
        try
        {
            block = await pool.ReadAsync(LeaseAsync, _blocks.Kind, CancellationToken.None).ConfigureAwait(false);
        }
        catch (StoreUnavailableException)
        {
            // The next allocation retries.
        }
        finally
        {
            _blocks.Answered(block);
        }
    }
}
