using System.Text;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Shared.Text;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>Adapts the settings and filters of a restored user to the renames since the backup.</summary>
/// <param name="renamed">The present addresses, by the folded addresses that they had in the backup.</param>
internal sealed class RestoredAddresses(Dictionary<string, string> renamed)
{
    /// <summary>Names the scripts that were written by hand and have an old address. They are not changed.</summary>
    public List<string> Warnings { get; } = [];

    public SavedUser Apply(SavedUser user, string address)
    {
        Apply(user.Settings);
        return user with { Scripts = Array.ConvertAll(user.Scripts, script => Apply(script, address)) };
    }

    private string? Find(string address) => renamed.GetValueOrDefault(DomainName.FoldAddress(address));

    private void Apply(SavedSettings settings) => settings.Replace(
        OwnerKind.User, static column => column.IsAddress,
        (_, old) => old.Contains('@', StringComparison.Ordinal) && Find(old) is { } now
            ? DomainName.FoldAddress(now)
            : old);

    private SavedScript Apply(SavedScript script, string owner)
    {
        if (SavedScripts.AddressesIn(script).Where(old => Find(old) is not null).ToArray() is not [_, ..] stale)
        {
            return script;
        }

        if (ConsoleScripts.Readdress(Encoding.UTF8.GetString(script.Content), Find) is { } rewritten)
        {
            return script with { Content = Encoding.UTF8.GetBytes(rewritten) };
        }

        Warnings.AddRange(
            stale.Select(old => $"The script \"{script.Name}\" of {owner} names {old}, which is now {Find(old)}."));
        return script;
    }
}
