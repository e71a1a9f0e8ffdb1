using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Admin.Operations;
using MailCluster.Import.Imap;
using MailKit;
using MailKit.Net.Imap;

namespace MailCluster.Import.OldMail;

/// <summary>Tests a login at an old server, and measures its folders.</summary>
internal sealed class OldMailProbe(Func<OldMailDependencies> dependencies, TimeProvider time) : IOldMailProbe
{
    private const int SizesPerFetch = 2000;

    /// <summary>The sum of the sizes that a server claims must not overflow.</summary>
    private const long FolderBytesMax = 1L << 48;

    /// <summary>The command line waits 30 seconds for an answer.</summary>
    private static readonly TimeSpan TestTimeMax = TimeSpan.FromSeconds(25);

    /// <summary>No further sizes are requested this long after the start of a test.</summary>
    private static readonly TimeSpan MeasureTimeMax = TimeSpan.FromSeconds(10);

    private readonly TenantSlots _slots = new(perTenantMax: 4, totalMax: 16);

    public Refusal? CheckServer(string server) => OldServers.Parse(server) is not null ? null : Refusal.Invalid(
        "The server", "Enter a name such as imap.example.net. A port must be 993, 143 or one from 1024.");

    public async Task<Outcome<OldMailPreview>> TestAsync(
        AccountRecord user, OldMailLogin login, CancellationToken cancel)
    {
        if (!_slots.TryEnter(user.Tenant))
        {
            return new Refusal(RefusalKind.Busy, "Too many logins are being tested", "Try again.");
        }

        var node = dependencies();
        using var timeout = new CancellationTokenSource(TestTimeMax, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancel);
        try
        {
            var start = time.GetTimestamp();
            return await node.Servers.UseAsync(user, login, isProven: false, async account =>
            {
                var old = await OldMailbox.OpenAsync(account, node.Folders, user.Id.Mailbox, end.Token);
                return await DescribeAsync(old, start, end.Token);
            });
        }
        catch (Exception fault) when (timeout.IsCancellationRequested || OldMailFault.ProblemOf(fault) is not null)
        {
            var problem = timeout.IsCancellationRequested ? OldMailProblem.Timeout : OldMailFault.ProblemOf(fault);
            node.Metrics.Count(problem!.Value);
            return new OldMailPreview(problem, null, [], 0, 0, 0, null);
        }
        finally
        {
            _slots.Leave(user.Tenant);
        }
    }

    /// <summary>Returns null if the server lacks STATUS=SIZE (RFC 8438).</summary>
    private static async Task<long?> AskSizeAsync(ImapClient client, string path, CancellationToken cancel)
    {
        if (!client.Capabilities.Contains(ImapCapability.StatusSize))
        {
            return null;
        }

        try
        {
            var folder = await client.GetFolderAsync(path, cancel);
            await folder.StatusAsync(StatusItems.Size, cancel);
            return folder.Size is { } size ? Math.Clamp(size, 0, FolderBytesMax) : null;
        }
        catch (Exception fault) when (ImapRetries.IsRefusal(fault))
        {
            return null;
        }
    }

    private static async Task<long> SumSizesAsync(ImapFolder folder, int first, CancellationToken cancel)
    {
        if (first >= folder.Count)
        {
            return 0;
        }

        var last = (int)Math.Min((long)first + SizesPerFetch, folder.Count) - 1;
        var messages = await folder.FetchAsync(first, last, new FetchRequest(MessageSummaryItems.Size), cancel);
        return messages.Sum(static message => (long)(message.Size ?? 0));
    }

    private async Task<OldMailPreview> DescribeAsync(OldMailbox old, long start, CancellationToken cancel)
    {
        Dictionary<IMessageSource, long?> sizes = [];
        foreach (var source in old.Counted.Union(old.Sources))
        {
            sizes[source] = source.Total == 0 ? 0 : await MeasureAsync(old.Account, source, start, cancel);
        }

        var folders = old.Folders.Select(folder => new OldMailFolder(
            folder.Name, folder.SpecialUse, folder.Messages.Total, sizes.GetValueOrDefault(folder.Messages)));
        return new OldMailPreview(
            null, null, [.. folders], old.Counted.Sum(static source => source.Total),
            old.Counted.Sum(source => sizes[source] ?? 0), 0, null);
    }

    private async Task<long?> MeasureAsync(
        ImapAccount account, ImapFolderSource source, long start, CancellationToken cancel)
    {
        bool IsLate() => time.GetElapsedTime(start) > MeasureTimeMax;
        if (IsLate())
        {
            return null;
        }

        if (await account.AskAsync(client => AskSizeAsync(client, source.Path, cancel), cancel) is { } told)
        {
            return told;
        }

        try
        {
            var octets = 0L;
            for (var first = 0; first < source.Total; first += SizesPerFetch)
            {
                if (IsLate())
                {
                    return null;
                }

                await WorkTurn.TakeAsync();
                octets += await account.ReadAsync(source.Path, folder => SumSizesAsync(folder, first, cancel), cancel);
            }

            return octets;
        }
        catch (FolderFault)
        {
            return null;
        }
    }
}
