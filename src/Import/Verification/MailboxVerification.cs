using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;

namespace MailCluster.Import.Verification;

/// <summary>Reads both sides of one mailbox, and compares them (decision 81).</summary>
internal sealed class MailboxVerification(
    AdminClient client, IVerifiedSource source, string address, DigestCache cache, bool withContent, TimeProvider time)
{
    private const string CloseAgain =
        "A pass corrects arrival dates, POP3 unique-ids and special uses only while the user is moving or held. "
        + "It can then undo the user's changes, so follow \"Wrong dates and ids\" in docs/import.md.";

    /// <summary>This many messages are downloaded to find out whether a server estimates sizes.</summary>
    private const int SizeSamples = 50;

    /// <summary>Asks the node for the <see cref="ComparisonRules.CorrectionRefusal"/>.</summary>
    public required Func<CancellationToken, Task<string?>> FindCorrectionRefusal { get; init; }

    /// <summary>Is called for each comparison, because a pass may have run since the one before.</summary>
    public required Func<CarriedRightsLookup> OpenCarriedRights { get; init; }

    /// <summary>The caller decides when it is loaded, saved and deleted.</summary>
    public DigestCache Cache => cache;

    /// <summary>Reads the messages that are not in the cache, so that a later comparison is quick.</summary>
    public Task<VerificationReport> PrepareAsync(CancellationToken cancel) => RunAsync(new(withContent), [], cancel);

    /// <param name="state">The state of the user's move, as one of <see cref="MoveNames"/>.</param>
    /// <exception cref="SourceFault">The old mailbox as a whole cannot be read.</exception>
    public async Task<VerificationReport> RunAsync(
        bool mirrors, string state, bool followsPass, CancellationToken cancel)
    {
        var rules = new ComparisonRules(withContent, mirrors, IsFinished: state == MoveNames.Finished)
        {
            FollowsPass = followsPass,
            CorrectionRefusal = await FindCorrectionRefusal(cancel),
            CorrectionRemedy = state is MoveNames.Moving or MoveNames.Held ? null : CloseAgain,
        };
        var ofSettings = (await source.CompareSettingsAsync(address, cancel)).ConvertAll(each =>
            each.Kind == Difference.Unreadable ? each : each with { Explanation = each.Explanation ?? rules.ByUser });
        return await RunAsync(rules, ofSettings, cancel);
    }

    /// <summary>
    /// An IMAP server can report a size or header that differs from the message that it sends. So a message that almost
    /// matches is downloaded before it counts as different.
    /// </summary>
    public static async Task<MailboxComparison> CompareAsync(
        IInventoryReader reader, Inventory theirs, Inventory ours, ComparisonRules rules, CancellationToken cancel)
    {
        var first = new MailboxComparison(theirs, ours, rules);
        var sizes = first.Matching.OnlyHere.Select(static each => (each.Folder, each.Digest!.Octets)).ToHashSet();
        InventoryMessage[] samples =
        [
            .. first.Matching.OtherBody
                .OrderBy(static pair => pair.Here.Digest!.Octets / (pair.Source.Digest!.Octets + 1.0))
                .Select(static pair => pair.Source).Where(IsReported).Take(SizeSamples),
        ];
        InventoryMessage[] doubtful =
        [
            .. samples,
            .. first.Matching.OtherHeader.Select(static pair => pair.Source).Where(IsReported),
            .. first.Matching.OnlyAtSource.Where(IsReported)
                .Where(each => sizes.Contains((first.Matching.PlaceOf(each), each.Digest!.Octets))),
        ];
        if (doubtful.Length == 0)
        {
            return first;
        }

        await reader.DigestAsync(doubtful, withContent: true, cancel);
        var second = new MailboxComparison(theirs, ours, rules);
        second.EstimatesSizes =
            second.Matching.Equal.Select(static pair => pair.Source).Intersect(samples).Count() * 2 > SizeSamples;
        return second;

        bool IsReported(InventoryMessage message) => theirs.IsReported && message.Digest!.Content is null;
    }

    private static ILookup<(string, long), long> SizesOf(Inventory side) =>
        side.Messages.GroupBy(static each => each.Folder).ToLookup(
            static all => (all.Key.Name, all.LongCount()), static all => all.Sum(each => each.Digest?.Octets ?? 0));

    private async Task<VerificationReport> RunAsync(
        ComparisonRules rules, List<Difference> ofSettings, CancellationToken cancel)
    {
        var (there, node) = (source.Open(address), new NodeInventory(client, address, time));
        try
        {
            var (theirs, ours) = (await there.ListAsync(cancel), await node.ListAsync(cancel));
            var read = await Task.WhenAll(
                DigestAsync(node, ours, isHere: true, cancel),
                DigestAsync(there, theirs, isHere: false, cancel));
            var comparison = await CompareAsync(there, theirs, ours, rules, cancel);
            cache.Keep(theirs, ours);
            var rights = new RightsComparison(client, address, source.MailboxesByLogin, rules, OpenCarriedRights());
            var ofRights = await rights.FindAsync(comparison.Matching.Targets, cancel);
            return new([.. ofSettings, .. ofRights, .. comparison.Find()])
            {
                SourceMessages = theirs.Messages.Count(static each => !each.Folder.IsVirtual),
                Messages = ours.Messages.Count,
                MessagesRead = read.Sum(),
                SourceSizes = SizesOf(theirs),
            };
        }
        finally
        {
            there.Close();
        }
    }

    private async Task<int> DigestAsync(
        IInventoryReader reader, Inventory side, bool isHere, CancellationToken cancel)
    {
        side.Messages.ForEach(message => message.Digest =
            cache.Find(message, isHere) is { } known && (known.Content is not null || !withContent) ? known : null);
        var unknown = side.Messages.FindAll(static message => message.Digest is null);
        await reader.DigestAsync(unknown, withContent, cancel);
        return unknown.Count;
    }
}
