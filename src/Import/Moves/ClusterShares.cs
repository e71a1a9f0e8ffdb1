using MailCluster.Admin.Commands;
using MailCluster.Admin.SharedMailboxes;
using MailCluster.Admin.Shares;

namespace MailCluster.Import.Moves;

/// <summary>
/// Gives a mailbox the shares and members that it has at the old cluster, where they can change until the switch. A
/// grant whose user, group or folder is missing here is a warning. Any other error fails the pass.
/// </summary>
internal sealed class ClusterShares(AdminClient client, AdminClient source, ImportReport report)
{
    private const string WholeMailbox = "the mailbox";

    private readonly string _shares = $"users/{AdminClient.Escape(report.Mailbox)}/shares";
    private readonly string _mailbox = $"shared-mailboxes/{AdminClient.Escape(report.Mailbox)}";

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await CopySharesAsync(cancellationToken);
        await CopyMembersAsync(cancellationToken);
    }

    private static string NameOf(ShareView share) =>
        share.Kind == ShareText.Folder ? share.Name : $"{share.Kind} {share.Name}";

    private static string RightsOf(MemberView member) =>
        $"{(member.Write ? ShareText.Write : member.Read ? ShareText.Read : "")} {(member.Send ? "send" : "")}".Trim();

    /// <summary>Leaves out the display names, which are no part of a grant.</summary>
    private async Task<List<ShareView>> ListSharesAsync(AdminClient cluster, CancellationToken cancellationToken) =>
        (await cluster.ListAsync(_shares, ShareJson.Default.PageShareView, cancellationToken))
            .ConvertAll(static share => share with { DisplayName = "" });

    private async Task<IReadOnlyList<MemberView>> ListMembersAsync(
        AdminClient cluster, CancellationToken cancellationToken) =>
        (await cluster.FindAsync(_mailbox, SharedMailboxJson.Default.SharedMailboxView, cancellationToken))?.Members
            ?? [];

    /// <summary>A changed grant is ended first, so that its old rights do not remain if the new ones fail.</summary>
    private async Task CopySharesAsync(CancellationToken cancellationToken)
    {
        var wanted = await ListSharesAsync(source, cancellationToken);
        var held = await ListSharesAsync(client, cancellationToken);
        var kept = wanted.Select(static share => (share.Kind, share.Name, share.Grantee)).ToHashSet();
        foreach (var share in held.Except(wanted))
        {
            var query = new UrlQuery(_shares).Add("kind", share.Kind).Add("name", share.Name)
                .Add("grantee", share.Grantee);
            await client.DeleteAsync(query.ToString(), cancellationToken);
            if (!kept.Contains((share.Kind, share.Name, share.Grantee)))
            {
                report.Shares.Add(new(NameOf(share), share.Grantee, ""));
            }
        }

        foreach (var share in wanted.Except(held))
        {
            NewShare request =
                new(share.Kind, share.Name, share.Grantee, share.Level, share.Level is null ? share.Rights : null);
            await GrantAsync(
                client.SendAsync(HttpMethod.Post, _shares, request, ShareJson.Default.NewShare, cancellationToken),
                NameOf(share), share.Grantee, share.Rights);
        }
    }

    private async Task CopyMembersAsync(CancellationToken cancellationToken)
    {
        var wanted = await ListMembersAsync(source, cancellationToken);
        var held = await ListMembersAsync(client, cancellationToken);
        foreach (var member in held.ExceptBy(wanted.Select(static one => one.Member), static one => one.Member))
        {
            await client.DeleteAsync(PathOf(member), cancellationToken);
            report.Shares.Add(new(WholeMailbox, member.Member, ""));
        }

        foreach (var member in wanted.Except(held))
        {
            await GrantAsync(
                client.SendAsync(
                    HttpMethod.Put, PathOf(member), new MemberRights(member.Read, member.Write, member.Send),
                    SharedMailboxJson.Default.MemberRights, cancellationToken),
                WholeMailbox, member.Member, RightsOf(member));
        }
    }

    private string PathOf(MemberView member) => $"{_mailbox}/members/{AdminClient.Escape(member.Member)}";

    private async Task GrantAsync(Task request, string name, string grantee, string rights)
    {
        try
        {
            await request;
            report.Shares.Add(new(name, grantee, rights));
        }
        catch (CommandException fault) when (fault.IsNotFound)
        {
            report.Warn($"The rights of {grantee} on {name} were not carried over. {fault.Message}");
        }
        catch (CommandException fault) when (!fault.MayPass)
        {
            throw new CommandException(
                fault.Code, $"The rights of {grantee} on {name} could not be carried over. {fault.Message}");
        }
    }
}
