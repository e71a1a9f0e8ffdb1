using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Filters.Learning;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using Xunit;
using FolderAccess = MailKit.FolderAccess;

namespace MailCluster.Frontend.Tests.Filters.Learning;

/// <summary>The actions with which the users of a test teach the classifier, and see its verdicts.</summary>
public abstract class LearningUsers(FeedbackNode node)
{
    protected const string Offer = "CHEAP pills casino bonus winner claim your prize now at http://pills.test/ !";
    protected const string Minutes = "Here are the minutes of the meeting about the budget and the schedule.";

    protected static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    protected FeedbackNode Node => node;

    protected async Task<AccountRecord> AccountAsync(string address) =>
        (await node.Service<AccountDirectory>().FindLoginAsync(address, Cancelled))!;

    protected async Task<string[]> LessonsAsync(string address) => await node.SqlAsync(
        "SELECT CAST(kind AS text) FROM junk_lesson WHERE mailbox = $1", (await AccountAsync(address)).Id.Value);

    protected Task UntilStateAsync(string state) => Until.TrueAsync(async () =>
        (await node.Service<LearningOperations>().ShowAsync(Caller.Host, Cancelled)).Value!.Classifier == state);

    /// <summary>Has a user archive twelve wanted messages and move twelve offers of a domain to Junk.</summary>
    protected async Task TeachAsync(string address, string far, string state)
    {
        foreach (var (text, folder, domain) in
            new[] { (Minutes, "Archive", node.AddSendingDomain()), (Offer, "Junk", far) })
        {
            for (var number = 10; number < 22; number++)
            {
                await SendAsync($"taught{number}@{domain}", address, $"{text} {address} {number}");
            }

            await MoveAsync(address, "INBOX", folder, [.. Enumerable.Range(0, 12)]);
        }

        await UntilStateAsync(state);
    }

    protected async Task MoveAsync(string address, string from, string to, params int[] indexes)
    {
        using var client = await node.LogInAsync(address);
        var folder = await client.GetFolderAsync(from, Cancelled);
        await folder.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await folder.MoveToAsync(indexes, await client.GetFolderAsync(to, Cancelled), Cancelled);
    }

    protected async Task FlagAsync(string address, MessageFlags flags, params string[] keywords)
    {
        using var client = await node.LogInAsync(address);
        await client.Inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await client.Inbox.StoreAsync([0], new StoreFlagsRequest(StoreAction.Add, flags, keywords), Cancelled);
    }

    /// <returns>The mark by which <see cref="FindAsync"/> finds the message.</returns>
    protected async Task<string> SendAsync(string sender, string recipients, string text)
    {
        var mark = node.NewName();
        await node.SendAsync(sender, recipients, $"From: {sender}\nSubject: {text[..4]}\nComments: {mark}\n\n{text}");
        return mark;
    }

    protected async Task<string> DeliverAsync(string sender, string recipient, string text) =>
        await FindAsync(recipient, await SendAsync(sender, recipient, text));

    /// <returns>The folder of the message and its score field.</returns>
    protected async Task<string> FindAsync(string recipient, string mark)
    {
        foreach (var folder in (string[])["INBOX", "Junk"])
        {
            if ((await node.ReadAsync(recipient, folder)).Find(one => one.Headers["Comments"] == mark) is { } found)
            {
                return $"{folder} {found.Headers["X-Junk-Score"]}";
            }
        }

        return "nowhere";
    }
}
