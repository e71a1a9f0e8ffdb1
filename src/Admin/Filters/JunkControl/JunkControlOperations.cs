using System.Net;
using System.Net.Sockets;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Runtime;
using MailCluster.Admin.Operations;
using MailCluster.Remote.BlockLists;
using MailCluster.Storage.Stores.Filters;
using Refusal = MailCluster.Admin.Operations.Refusal;

namespace MailCluster.Admin.Filters.JunkControl;

/// <summary>Shows the state of the DNS lists and of greylisting, which are set in the configuration file.</summary>
internal sealed class JunkControlOperations(
    DnsLists lists, Reloadable<DnsListOptions> listSettings, GreylistStore greylist,
    Reloadable<GreylistOptions> greylistSettings, HeldJunkOptions held, QuarantineSize quarantine)
{
    public async Task<Outcome<JunkControlView>> ShowAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var listOptions = listSettings.Value;
        var greylistOptions = greylistSettings.Value;
        var answers = await lists.TestAsync();
        var entries = await greylist.CountAsync(cancellationToken);
        long? heldSeconds = held.Lifetime > TimeSpan.Zero ? (long)held.Lifetime.TotalSeconds : null;
        return new JunkControlView(
            [.. answers.Select(static answer => View(answer, "working", "untested"))],
            listOptions.RefuseScore, listOptions.JunkScore,
            new(greylistOptions.IsOn, (long)greylistOptions.Delay.TotalSeconds, entries, greylistOptions.EntriesMax),
            heldSeconds, quarantine.Rows);
    }

    public async Task<Outcome<ClientScoreView>> CheckAsync(Caller caller, string client)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        // The parser would read "192.0.2" as 192.0.0.2.
        if (!IPAddress.TryParse(client.Trim(), out var address)
            || (address.AddressFamily == AddressFamily.InterNetwork && address.ToString() != client.Trim()))
        {
            return Refusal.Invalid("The client", "Use an IP address, such as 192.0.2.1 or 2001:db8::1.");
        }

        address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        var score = await lists.ScoreAsync(address);
        return new ClientScoreView(
            address.ToString(), score.Score, score.Action.ToString().ToLowerInvariant(),
            [.. score.Answers.Select(static answer => View(answer, "listed", "not listed"))]);
    }

    private static DnsListView View(ListAnswer answer, string listed, string notListed) => new(
        answer.List.Name, answer.List.Weight,
        answer.State switch
        {
            ListResult.Listed => listed,
            ListResult.NotListed => notListed,
            ListResult.Unavailable => "unavailable",
            _ => "broken",
        },
        answer.Detail.Length > 0 ? answer.Detail : null);
}
