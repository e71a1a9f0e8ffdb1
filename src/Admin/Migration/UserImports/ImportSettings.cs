using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Migration.UserImports;

/// <summary>Checks the plan, the language and the recovery address of imported users.</summary>
internal sealed class ImportSettings(AccountDirectory directory, SystemMail mail)
{
    /// <summary>Returns the users with the values to store. The import's transaction checks that plans exist.</summary>
    public async Task<ImmutableArray<ImportedUser>> CheckAsync(
        Caller caller, ImmutableArray<ImportedUser> users, List<ImportNote> warnings, CancellationToken cancel)
    {
        var result = ImmutableArray.CreateBuilder<ImportedUser>(users.Length);
        foreach (var user in users)
        {
            var address = $"{user.LocalPart}@{user.Domain}";
            var plan = caller.IsHost ? user.Plan : null;
            if (plan != user.Plan)
            {
                warnings.Add(new(user.Line, $"the plan of {address} is left out, because only the host can set it"));
            }
            else if (plan is not null && user.StorageOctets is not null)
            {
                warnings.Add(new(user.Line, $"the quota of {address} overrides that of the plan {user.Plan}"));
            }

            var language = FindLanguage(user.Language);
            if (language is null && user.Language is not null)
            {
                warnings.Add(new(user.Line, $"the language {user.Language} is not installed, so it is left out"));
            }

            var problem = user.Recovery is null ? null : ProblemOf(caller, address, user.Recovery);
            if (problem is not null)
            {
                warnings.Add(new(user.Line, $"the recovery address of {address} is left out: {problem}"));
            }

            var recovery = problem is null ? user.Recovery : null;
            var holder = await FindHolderAsync(recovery, cancel);
            result.Add(user with { Plan = plan, Language = language, Recovery = recovery, RecoveryHolder = holder });
        }

        if (result.Where(static user => user.Recovery is not null).ToArray() is [var first, ..] all)
        {
            warnings.Add(new(first.Line, $"the recovery addresses from this line on ({all.Length}) can reset their "
                + "users' passwords without a confirmation"));
        }

        return result.ToImmutable();
    }

    private static string? ProblemOf(Caller caller, string user, string recovery)
    {
        if (!MailAddressText.TrySplitNew(recovery, false, out _, out var domain, out _) || !domain.Contains('.'))
        {
            return $"{recovery} is not one mail address";
        }

        if (DomainName.FoldAddress(recovery) == DomainName.FoldAddress(user))
        {
            return "it is the user's own address";
        }

        return caller.RequireLasting("set a recovery address")?.Detail;
    }

    /// <summary>Takes a tag such as "de-AT", or the language's own name.</summary>
    private string? FindLanguage(string? text)
    {
        if (text is null)
        {
            return null;
        }

        var found = mail.Languages.Find(text)
            ?? mail.Languages.All.FirstOrDefault(each => each.Name.Equals(text, StringComparison.OrdinalIgnoreCase));
        return found?.Tag;
    }

    private async ValueTask<long> FindHolderAsync(string? address, CancellationToken cancel)
    {
        if (address is null || await directory.FindOwnerAsync(address, cancel) is not { } owner)
        {
            return 0;
        }

        return await directory.IsLocalAsync(address[(address.LastIndexOf('@') + 1)..], default, cancel)
            ? owner.PermanentId : 0;
    }
}
