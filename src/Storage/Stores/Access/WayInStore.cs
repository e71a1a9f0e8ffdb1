using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Storage.Stores.Access;

internal sealed record OpenWay(Invitee Person, WayIn Way, string[] Names);

/// <summary>Finds and ends each <see cref="WayIn"/>.</summary>
internal sealed class WayInStore(ISqlEngine engine, TimeProvider time)
{
    private const int RowsMax = 10_000;

    /// <param name="people">At least one. They must be either all users or all administrators.</param>
    public async Task<OpenWay[]> ListAsync(Invitee[] people, CancellationToken cancel)
    {
        var ways = WaysOf(people[0]);
        var byLogin = people.DistinctBy(static person => person.LoginId).ToDictionary(static person => person.LoginId);
        var queries = ways.Select(static (way, index) => $"SELECT CAST({index} AS bigint), w.* FROM ({way.Query}) w");
        var rows = await engine.ReadAsync(
            session => session.ListAsync(
                string.Join(" UNION ALL ", queries) + " LIMIT $2",
                static row => (Way: row.Number(0), Login: row.Number(1), Name: row.Text(2)), byLogin.Keys.ToArray(),
                RowsMax),
            cancel).ConfigureAwait(false);
        return
        [
            .. from row in rows
               group row.Name by (row.Login, row.Way) into names
               orderby names.Key
               let shown = names.Where(static name => name.Length > 0).Order(StringComparer.Ordinal)
               select new OpenWay(byLogin[names.Key.Login], ways[names.Key.Way], [.. shown]),
        ];
    }

    /// <summary>One commit ends them all, with the sessions that have used them.</summary>
    public Task EndAsync(Invitee person, CancellationToken cancel) => engine.ChangeAsync(
        DirectoryScope.OfLogin(person.LoginId), ChangeNotice.Of(person.User),
        async session =>
        {
            long[] logins = [person.LoginId];
            foreach (var sql in WaysOf(person).SelectMany(static way => way.Ends))
            {
                _ = await session.RunAsync(sql, logins).ConfigureAwait(false);
            }

            _ = await session.RunAsync("DELETE FROM web_session WHERE login = $1", person.LoginId)
                .ConfigureAwait(false);
            if (person.User is { } user)
            {
                _ = await session.RunAsync(
                    "UPDATE account SET void_before = $2, credential_version = credential_version + 1 WHERE id = $1",
                    user.Id.Value, time.GetUtcNow().ToUnixTimeMilliseconds()).ConfigureAwait(false);
                DirectorySession.Announce(session, ChangeNotice.OfScripts(SieveOwner.Of(user.Id.Mailbox)));
            }

            return DirectoryChange.Done;
        },
        cancel);

    private static WayIn[] WaysOf(Invitee person) => person.User is null ? WayIn.OfAdministrator : WayIn.OfUser;
}
