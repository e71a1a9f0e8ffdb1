using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Push;

/// <summary>The login to which a subscription is tied. The names of the properties are stored.</summary>
/// <param name="Password">Unlike the stamp of a session, it is the same in every process.</param>
/// <param name="IsExternal">A directory or a provider has checked the login.</param>
internal sealed record PushLogin(
    long Account, long Tenant, string Address, int? AppPassword, string? Subject, long VoidBefore,
    PasswordStamp? Password, bool IsExternal)
{
    /// <summary>Nothing reports the end of an external login, so it gets the least that RFC 8620 advises.</summary>
    [JsonIgnore]
    public TimeSpan LifetimeMax => TimeSpan.FromDays(IsExternal ? 7 : 30);

    public SaslIdentity ToUser() => new(new(Account), new(Tenant), Address)
    {
        AppPassword = AppPassword, ProviderSubject = Subject, VoidBefore = VoidBefore,
    };
}

/// <summary>A PushSubscription (RFC 8620 §7.2). The names of the properties are stored.</summary>
internal sealed record Subscription(
    PushLogin Login, string Device, string Url, PushEncryption? Keys, string[]? Types, string Code, bool IsVerified)
{
    [JsonIgnore]
    public PushRow Row { get; set; } = null!;

    public bool Wants(string type) => IsVerified && Types?.Contains(type) != false;

    public PushRow ToRow() => Row with { Content = JsonSerializer.Serialize(this, PushJson.Default.Subscription) };
}

[JsonSerializable(typeof(Subscription))]
internal sealed partial class PushJson : JsonSerializerContext;

/// <summary>Reads subscriptions, and destroys those that have expired or whose login has ended.</summary>
internal sealed class Subscriptions(
    ISqlEngine engine, AccountDirectory directory, StateWatches watches, TimeProvider time)
{
    public PushStore Store { get; } = new(engine);

    public async ValueTask<PushLogin> DescribeAsync(SaslIdentity user)
    {
        // The request must not gain a password that was set after its login. The empty stamp fits none.
        var account = await directory.FindLoginAsync(user.Address, CancellationToken.None);
        var stamp = user.AppPassword is not null || user.Password is null ? null
            : account is not null && user.Password.IsSamePassword(account.PasswordStamp) ? StampOf(account)
            : new(-1, 0);
        return new(
            user.Account.Value, user.Tenant.Value, user.Address, user.AppPassword, user.ProviderSubject,
            user.VoidBefore, stamp,
            user.AppPassword is null && (user.ProviderSubject is not null || account?.DirectoryKey is not null));
    }

    public async ValueTask<List<Subscription>> ListAsync(AccountId user) =>
    [
        .. (await Store.ListAsync(user)).Select(static row =>
            JsonSerializer.Deserialize(row.Content, PushJson.Default.Subscription)! with { Row = row }),
    ];

    /// <summary>Removes the subscriptions that have ended, from the list and from the store.</summary>
    public async ValueTask PruneAsync(List<Subscription> subscriptions)
    {
        foreach (var one in subscriptions.ToArray())
        {
            if (one.Row.Expires <= time.GetUtcNow()
                || (await watches.Logins.RunAsync(one.Login.ToUser(), null, UserSwitches.Jmap)).End is not null
                || await directory.FindLoginAsync(one.Login.Address, CancellationToken.None) is not { } account
                || (one.Login.Password is { } stamp
                    && (account.NeedsAppPassword || !stamp.IsSamePassword(StampOf(account)))))
            {
                using var bookkeeping = new Bookkeeping();
                await Store.RemoveAsync(one.Row);
                subscriptions.Remove(one);
            }
        }
    }

    private static PasswordStamp StampOf(AccountRecord account) =>
        new(account.CredentialVersion, SessionStamps.Of(account));
}
