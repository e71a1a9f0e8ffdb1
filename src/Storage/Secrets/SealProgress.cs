namespace MailCluster.Storage.Secrets;

/// <summary>Whether a store's passwords are sealed. The numbers are stored.</summary>
internal enum SealState
{
    Unsealed = 0,
    Sealing = 1,
    Sealed = 2,
    Unsealing = 3,
}

/// <param name="Step">An index into <see cref="CredentialTable.All"/>. Two steps of cleaning follow the tables.</param>
/// <param name="Done">The rows that have been passed, of about <paramref name="Total"/>.</param>
internal sealed record SealProgress(SealState State, int Step, long Position, long Done, long Total)
{
    public bool IsRunning => State is SealState.Sealing or SealState.Unsealing;

    public static async ValueTask<SealProgress> ReadAsync(ISqlSession session) => await session.FindAsync(
        "SELECT password_state, password_step, password_position, password_done, password_total FROM data_key",
        static row => new SealProgress(
            (SealState)row.Number(0), (int)row.Number(1), row.Number(2), row.Number(3), row.Number(4)))
        .ConfigureAwait(false) ?? new(SealState.Unsealed, 0, 0, 0, 0);

    public ValueTask<int> WriteAsync(ISqlSession session) => session.RunAsync(
        "UPDATE data_key SET password_state = $1, password_step = $2, password_position = $3, password_done = $4, "
        + "password_total = $5, password_key = $6",
        (long)State, (long)Step, Position, Done, Total, session.Secrets.Key!.Id);
}
