using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Languages;

/// <summary>Manages the languages of users and tenants.</summary>
internal sealed class LanguageOperations(CallerDirectory lookup, LanguageStore store, SystemMail mail)
{
    public Task<Outcome<LanguageView>> FindUserAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancel)
            .SelectAsync(user => ViewOf(user.Language, user.BrowserLanguage, user.TenantLanguage));

    public Task<Outcome<LanguageView>> FindTenantAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel)
            .RunAsync<LanguageView>(async tenant => ViewOf(await store.FindAsync(tenant.Id, cancel)));

    /// <summary>Returns the tag that the caller's tenant has chosen. The host's staff have none.</summary>
    public ValueTask<string?> FindOfOwnTenantAsync(Caller caller, CancellationToken cancel) =>
        caller.Tenant is { } own ? store.FindAsync(own, cancel) : ValueTask.FromResult<string?>(null);

    public Task<Refusal?> SetUserAsync(Caller caller, string address, string language, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancel).Validate(() => Check(language))
        .RunAsync(async user =>
        {
            var tag = mail.Languages.Find(language)?.Tag;
            if (tag == user.Language)
            {
                return null;
            }

            using var audit = caller.Audit("user.language", user).Set("language", user.Language, tag);
            var change = await store.SetAsync(user, tag, cancel);
            return Refusal.From(change, "user", address);
        });

    /// <summary>Keeps the language of a user's browser for mail. Only a change costs a round trip.</summary>
    /// <param name="stored">The <see cref="Login.Languages"/> that were read with the login.</param>
    public async Task RememberBrowserAsync(
        Caller caller, (string? Own, string? Browser, string? Tenant) stored, IEnumerable<string?> wanted,
        CancellationToken cancel)
    {
        var found = wanted.Select(mail.Languages.Find).FirstOrDefault(static language => language is not null);
        var tag = found == mail.Languages.Choose(stored.Tenant) ? null : found?.Tag;
        if (found is null || tag == stored.Browser)
        {
            return;
        }

        try
        {
            _ = await lookup.User(caller, Permission.ChangeMailbox, caller.Name, cancel)
                .RunAsync(async user =>
                {
                    using var bookkeeping = new Bookkeeping();
                    await store.SetOfBrowserAsync(user, tag, cancel);
                    return null;
                });
        }
        catch (StoreUnavailableException)
        {
            // The login has succeeded, and the next one tries again.
        }
    }

    public Task<Refusal?> SetTenantAsync(Caller caller, string name, string language, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancel).Validate(() => Check(language))
        .RunAsync(async tenant =>
        {
            var old = await store.FindAsync(tenant.Id, cancel);
            var tag = mail.Languages.Find(language)?.Tag;
            if (tag == old)
            {
                return null;
            }

            using var audit = caller.Audit("tenant.language", tenant.Id, tenant.Name).Set("language", old, tag);
            return Refusal.From(await store.SetAsync(tenant.Id, tag, cancel), "tenant", name);
        });

    private Refusal? Check(string language)
    {
        if (language is "" || mail.Languages.Find(language) is not null)
        {
            return null;
        }

        var tags = string.Join(", ", mail.Languages.All.Select(static each => each.Tag));
        return Refusal.Invalid("The language", $"Use one of these languages: {tags}.");
    }

    private LanguageView ViewOf(string? own, params string?[] inherited) => new(
        own ?? "", mail.Languages.Choose([own, .. inherited]).Tag,
        [.. mail.Languages.All.Select(static each => new LanguageOption(each.Tag, each.Name))]);
}
