using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Recognition;

/// <summary>Matches messages one to one: by folder, UIDVALIDITY and UID, or else by their whole content.</summary>
internal sealed class MessageMatcher(PassClient node, CancellationToken cancellationToken)
{
    /// <summary>A folder's sample has its last so many messages, and at least as many from all over it.</summary>
    private const int SampleSize = 32;

    /// <summary>A batch from an IMAP server is held in memory.</summary>
    private const long BatchOctets = 8 * 1024 * 1024;

    private readonly byte[] _buffer = new byte[64 * 1024];

    /// <summary>Sets <see cref="UnknownMessage.Match"/>.</summary>
    /// <param name="isFirst">True if the source has not been imported under its present name.</param>
    public async Task MatchAsync(List<UnknownMessage> unknown, List<Candidate> candidates, bool isFirst)
    {
        var byUid = candidates.ToLookup(static each => (each.State.Folder, each.State.Uid));
        foreach (var folder in unknown.Where(static each => each.Home?.UidValidity == each.Folder.Source.UidValidity)
            .GroupBy(static each => each.Folder))
        {
            foreach (var each in folder)
            {
                each.SameUid = byUid[(each.Home!.Number, each.Message.Uid)].FirstOrDefault(one => !one.IsMatched);
            }

            await MatchByUidAsync([.. folder.Where(static each => each.SameUid is not null)]);
        }

        await MatchByContentAsync(
            unknown.FindAll(static each => each.Match is null), candidates.FindAll(static each => !each.IsMatched),
            isFirst);
    }

    /// <summary>Fetches the messages in batches. One that cannot be read gets a fault.</summary>
    public async Task ReadAsync(IEnumerable<UnknownMessage> messages, Action<UnknownMessage> read)
    {
        foreach (var folder in messages.Where(static each => each.Fault is null).GroupBy(static each => each.Folder))
        {
            var octets = 0L;
            foreach (var batch in folder.GroupBy(each => (octets += each.Octets) / BatchOctets)
                .SelectMany(static part => part.Chunk(MessageUpload.MessagesMax)))
            {
                await folder.Key.Source.FetchAsync([.. batch.Select(static each => each.Message)], cancellationToken);
                foreach (var each in batch)
                {
                    try
                    {
                        cancellationToken.ThrowIfCancellationRequested();
                        read(each);
                    }
                    catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or SourceFault)
                    {
                        each.Fault = fault.Message;
                    }
                }
            }

            await folder.Key.Source.FetchAsync([], cancellationToken);
        }
    }

    /// <summary>Sets the digest and the size of a message that has been fetched.</summary>
    public void Digest(UnknownMessage message)
    {
        using var content = message.Message.Open().Content;
        using var digest = new ContentDigest();
        for (message.Octets = 0; content.Read(_buffer) is > 0 and var count; message.Octets += count)
        {
            digest.Add(_buffer.AsSpan(0, count));
        }

        message.Digest = digest.Finish();
    }

    /// <summary>Chooses again among identical copies, after the homes of some messages have changed.</summary>
    public static void PairAgain(List<UnknownMessage> unknown, List<Candidate> candidates)
    {
        var read = unknown.FindAll(static each => each.Digest is not null);
        read.FindAll(static each => each.Match is not null).ForEach(static each => each.Unpair());
        foreach (var each in read)
        {
            if (each.SameUid is { IsMatched: false } same && each.HasContentOf(same))
            {
                each.Pair(same);
            }
        }

        PairByContent(read, candidates);
    }

    private static void PairByContent(List<UnknownMessage> unknown, List<Candidate> candidates)
    {
        PairBy(
            unknown, candidates, static each => (each.Home?.Number ?? 0, MessageNote.FlagsOf(each.Message)),
            static each => (each.State.Folder, MessageNote.FlagsOf(each.State)));
        PairBy(unknown, candidates, static each => each.Home?.Number ?? 0, static each => each.State.Folder);
        PairBy(unknown, candidates, static _ => 0, static _ => 0);
    }

    private static void PairBy<TKey>(
        List<UnknownMessage> unknown, List<Candidate> candidates, Func<UnknownMessage, TKey> theirs,
        Func<Candidate, TKey> ours)
    {
        var free = candidates.Where(static each => each is { IsMatched: false, Digest: not null })
            .GroupBy(each => (each.Digest, ours(each)))
            .ToDictionary(static same => same.Key, static same => new Queue<Candidate>(same));
        foreach (var each in unknown.Where(static each => each.Match is null))
        {
            if (free.TryGetValue((each.Digest, theirs(each)), out var same) && same.TryDequeue(out var candidate))
            {
                each.Pair(candidate);
            }
        }
    }

    /// <summary>
    /// Unrelated servers can have the same UIDVALIDITY. So the size or the date must agree too, and the content of a
    /// sample. If one message differs, all are compared.
    /// </summary>
    private async Task MatchByUidAsync(List<UnknownMessage> pairs)
    {
        var step = Math.Max(pairs.Count / SampleSize, 1);
        await CompareAsync([.. pairs.Where((each, at) => at % step == 0 || at >= pairs.Count - SampleSize
            || (each.Octets != each.SameUid!.Message.Octets && each.Date != each.SameUid.Message.Date))]);
        if (pairs.Exists(Differs))
        {
            await CompareAsync(pairs);
        }

        pairs.FindAll(static each => !Differs(each)).ForEach(static each => each.Pair(each.SameUid!));

        static bool Differs(UnknownMessage each) => each.Digest != each.SameUid!.Digest;

        async Task CompareAsync(List<UnknownMessage> some)
        {
            await DigestAsync(some);
            await DigestAsync(some.Select(static each => each.SameUid!));
        }
    }

    private async Task MatchByContentAsync(List<UnknownMessage> unknown, List<Candidate> candidates, bool isFirst)
    {
        if (candidates.Count == 0)
        {
            return;
        }

        // Usually only messages of equal size or date are read. A conversion of the whole mailbox can change both.
        var readsAll = isFirst && unknown.Count <= 2 * candidates.Count && candidates.Count <= 2 * unknown.Count;
        var hints = candidates.SelectMany(
                static each => (long[])[each.Message.Octets, each.Message.Date],
                static (each, value) => (value, each.ComparedHint))
            .Distinct().ToLookup(static each => each.value, static each => each.ComparedHint);
        await DigestAsync(unknown.Where(each => readsAll || !each.Folder.Source.IsRemote
            || hints[each.Octets].Concat(hints[each.Date])
                .Any(hint => hint != MessageNote.HintOf(each.Folder.Source, each.Message))));
        var theirs = unknown.Where(static each => each.Digest is not null)
            .SelectMany(static each => (long[])[each.Octets, each.Date]).ToHashSet();
        await DigestAsync(candidates.Where(each =>
            readsAll || theirs.Contains(each.Message.Octets) || theirs.Contains(each.Message.Date)));
        PairByContent(unknown, candidates);
    }

    private Task DigestAsync(IEnumerable<UnknownMessage> messages) =>
        ReadAsync(messages.Where(static each => each.Digest is null), Digest);

    private async Task DigestAsync(IEnumerable<Candidate> candidates)
    {
        var unread = candidates.Where(static each => each.Digest is null).ToList();
        var digests = await node.DigestAsync(unread.ConvertAll(static each => each.State.Number), cancellationToken);
        foreach (var (candidate, digest) in unread.Zip(digests))
        {
            candidate.Digest = digest;
        }
    }
}
