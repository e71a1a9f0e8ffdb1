using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Acls;
using MailCluster.Import.Passes;
using MailCluster.Import.Verification;

namespace MailCluster.Import.Commands;

/// <summary>The options of the comparison that "move verify" and "move run --finish" share.</summary>
internal sealed class VerificationOptions
{
    private readonly Option<bool> _content = new("--content")
    {
        Description = "Compares the whole content of each message, and not only its header and size",
    };

    private readonly Option<string?> _cache = new("--cache")
    {
        Description = "The directory for the digests that make --finish quick. Default: ~/.cache/mailcluster/moves",
    };

    public VerificationOptions(Command command)
    {
        command.Add(_content);
        command.Add(_cache);
    }

    public MoveVerifier Open(AdminClient client, OldServer old, ParseResult arguments)
    {
        var directory = arguments.GetValue(_cache) is { Length: > 0 } given ? given : DigestCache.DefaultDirectory;
        DigestCache.Expire(directory, TimeProvider.System.GetUtcNow());
        return new(client, old, directory, arguments.GetValue(_content));
    }
}

/// <summary>Starts the comparisons of one command.</summary>
internal sealed class MoveVerifier(AdminClient client, OldServer old, string cache, bool withContent)
{
    public MailboxVerification Of(string address)
    {
        var node = new PassClient(client, TimeProvider.System, address);
        return new(client, old.Verified, address, new(cache, $"{address} {old.Name}"), withContent, TimeProvider.System)
        {
            FindCorrectionRefusal = async cancel => (await node.ListFoldersAsync(cancel)).CorrectionRefusal,
            OpenCarriedRights = () => new CarriedRights(node).FindAsync,
        };
    }

    /// <param name="users">The selected users, including those who have finished their move.</param>
    public async Task<VerificationReport> CompareUsersAsync(
        MoveSelection selection, ParseResult arguments, List<UserView> users, CancellationToken cancellationToken)
    {
        var scope = new MoveScope(
            selection.TenantOf(arguments),
            (await selection.NamesAsync(client, arguments, cancellationToken))
                .Where(static name => !name.Contains('@', StringComparison.Ordinal))
                .Select(static name => name.ToLowerInvariant()).ToHashSet(StringComparer.OrdinalIgnoreCase),
            users.Select(static user => user.Address).ToHashSet(StringComparer.OrdinalIgnoreCase));
        return new(await old.Verified.CompareUsersAsync(scope, cancellationToken));
    }
}
