using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Records;

/// <summary>
/// Gives states and changes to the types that have few objects. Each read compares the objects with their stored
/// digests, so it finds the changes of any protocol. States are random, so a restore cannot repeat one (decision 91).
/// </summary>
internal sealed class Journal(ISqlEngine engine, OpenFolders folders)
{
    private const int ChangesMax = 400;

    /// <summary>An attempt fails only if that of another request succeeds.</summary>
    private const int AttemptsMax = 32;

    private static readonly JournalRow Empty = new("0", "", "");

    private readonly JournalStore _store = new(engine);

    public static string Digest(string text) => Digest(Encoding.UTF8.GetBytes(text));

    public static string Digest(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 10);

    /// <summary>Returns the states that clients got last, by type, without looking for changes.</summary>
    public async ValueTask<Func<string, string>> PeekAsync(MailboxId mailbox)
    {
        var states = (await _store.ListStatesAsync(mailbox)).ToDictionary();
        return type => states.GetValueOrDefault(type, Empty.State);
    }

    public async ValueTask<Snapshot> ReadAsync(MailboxId mailbox, string type, Func<ValueTask<JsonObject[]>> list)
    {
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            // The row is read first, so that older objects can never replace the digests of newer ones.
            var row = await _store.FindAsync(mailbox, type) ?? Empty;
            var objects = await list();
            var before = Snapshot.Split(row.Digests).ToDictionary(static line => line[0]);
            var now = objects.Select(DigestLine).ToDictionary(static line => line[0]);
            List<string> changes =
            [
                .. before.Keys.Except(now.Keys).Select(static id => $"{id} {Snapshot.Destroyed}"),
                .. from line in now.Values
                   let kind = !before.TryGetValue(line[0], out var old) ? Snapshot.Created
                       : old[1] != line[1] ? Snapshot.Updated : old[2] != line[2] ? Snapshot.Used : null
                   where kind is not null
                   select $"{line[0]} {kind}",
            ];
            var digests = string.Join('\n', now.Values.Select(static line => string.Join(' ', line)));
            if ((changes.Count == 0 ? row : await AppendAsync(mailbox, type, row with { Digests = digests }, changes))
                is { } current)
            {
                return new(current, objects);
            }
        }

        throw new StoreUnavailableException($"The state of {type} could not be stored.");
    }

    /// <summary>Makes the push clients on all nodes read the states again.</summary>
    public ValueTask AnnounceAsync(MailboxId mailbox) => MailboxWatch.WakeAllAsync(folders, mailbox);

    /// <summary>Ends a state, so that only one of several calls with the same "ifInState" goes on.</summary>
    /// <returns>The next state, or null if another call was first.</returns>
    public async ValueTask<string?> TryClaimAsync(MailboxId mailbox, string type, Snapshot snapshot) =>
        (await AppendAsync(mailbox, type, snapshot.Row, ["-"]))?.State;

    /// <summary>Undoes the claim of a call that has changed nothing, unless the state has advanced since.</summary>
    public Task ReleaseAsync(MailboxId mailbox, string type, Snapshot snapshot, string claim) =>
        _store.TryReplaceAsync(mailbox, type, claim, snapshot.Row);

    /// <summary>"used" is separate, because Quota/changes says if nothing else has changed (RFC 9425 §4.3).</summary>
    private static string[] DigestLine(JsonObject one) =>
    [
        one["id"].AsText()!,
        Digest(string.Join(
            ',', one.Where(static pair => pair.Key != "used").Select(static pair => pair.Value?.ToJsonString()))),
        $"{one["used"]}",
    ];

    private async ValueTask<JournalRow?> AppendAsync(
        MailboxId mailbox, string type, JournalRow row, List<string> changes)
    {
        var (lines, state) = (row.Changes.Split('\n', StringSplitOptions.RemoveEmptyEntries).ToList(), row.State);
        foreach (var change in changes)
        {
            lines.Add($"{state} {change}");
            state = RandomNumberGenerator.GetHexString(16, lowercase: true);
        }

        var next = new JournalRow(state, row.Digests, string.Join('\n', lines.TakeLast(ChangesMax)));
        return await _store.TryReplaceAsync(mailbox, type, row.State, next) ? next : null;
    }
}
