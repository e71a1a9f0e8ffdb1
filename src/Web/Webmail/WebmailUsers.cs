using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Webmail;
using MailCluster.Admin.Operations;
using MailCluster.Intake;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Web.Hosting;
using MailCluster.Web.Sessions;

namespace MailCluster.Web.Webmail;

/// <summary>Tells webmail who is logging in, or why a user with correct credentials cannot use it.</summary>
internal sealed class WebmailUsers(
    ISqlEngine engine, PasswordVerifier verifier, LoginAttempts attempts, WebmailOwners owners,
    SenderAddresses addresses)
{
    /// <summary>Webmail shows its own text for a wrong password.</summary>
    public static readonly Refusal Wrong = Authenticator.Wrong with { Kind = RefusalKind.NotFound };

    private const int NameLengthMax = 2 * 320;

    private static readonly Refusal Unavailable =
        new(RefusalKind.Unavailable, "The password cannot be checked now", "Try again in a moment.");

    /// <summary>Returns the user's present address, or why the user cannot open webmail by any login.</summary>
    public async Task<Outcome<string>> FindAddressAsync(AccountId id, CancellationToken cancel)
    {
        if (await FindAsync(id, cancel) is not { } user)
        {
            return Wrong;
        }

        return ObstacleOf(user) is { } obstacle ? obstacle : user.Address;
    }

    /// <summary>Checks a password from webmail's own form, under the limits on failed logins.</summary>
    public async Task<Outcome<WebmailUser>> LogInAsync(Visit visit, string name, string password)
    {
        if (name.Length > NameLengthMax || PasswordText.HasControl(name) || password.Length > PasswordText.LengthMax)
        {
            return Wrong;
        }

        var cancel = visit.Http.RequestAborted;
        var login = LoginName.Of(name, "");
        var verified = await attempts.RunForWebmailAsync(
            visit, login.Person, () => VerifyAsync(login.Person, password, cancel));
        if (verified.IsRefused)
        {
            return verified.Refusal;
        }

        if (await FindAsync(verified.Value.Account, cancel) is not { } user)
        {
            return Wrong;
        }

        visit.UseLanguage(user.Language, user.TenantLanguage);
        var isMainPassword = verified.Value is { AppPassword: null, IsWebmail: false };
        var obstacle = ObstacleOf(user) ?? (isMainPassword ? ObstacleToMainPassword(user) : null);
        if (obstacle is not null)
        {
            return obstacle;
        }

        var described = await DescribeAsync(visit, user);
        return described is null ? Wrong : described with { Mailbox = login.Mailbox };
    }

    /// <summary>Returns null if the user has just been removed.</summary>
    public async Task<WebmailUser?> DescribeAsync(Visit visit, AccountId id) =>
        await FindAsync(id, visit.Http.RequestAborted) is { } user ? await DescribeAsync(visit, user) : null;

    private static Refusal? ObstacleOf(AccountRecord user) => user switch
    {
        { IsLocked: true } => Refusal.Forbidden("Your provider has locked this account. The console says why."),
        { IsClosed: true } => Refusal.Forbidden("Your mailbox is being moved. Try webmail again later."),
        _ when user.SwitchedOff.HasFlag(UserSwitches.Imap) =>
            Refusal.Forbidden("Webmail needs IMAP, which is turned off for your account."),
        _ => null,
    };

    private static Refusal? ObstacleToMainPassword(AccountRecord user) => user switch
    {
        { RequiresProvider: true } =>
            Refusal.Forbidden("Your organization requires single sign-on. Log in through the console."),
        { MustChangePassword: true } =>
            Refusal.Forbidden("Your password is temporary. First choose a new password in the console."),
        { NeedsAppPassword: true } => Refusal.Forbidden(
            "Your account needs a second factor. Log in through the console, or use an app password."),
        _ => null,
    };

    private async Task<Outcome<SaslIdentity>> VerifyAsync(string name, string password, CancellationToken cancel) =>
        await verifier.CheckAsync(new("", name, password), PasswordUse.Explanation, cancel) switch
        {
            SaslAnswer.PasswordAccepted accepted => accepted.Identity,
            SaslAnswer.Unavailable => Unavailable,
            _ => Wrong,
        };

    private ValueTask<AccountRecord?> FindAsync(AccountId id, CancellationToken cancel) =>
        engine.ReadAsync(session => session.FindAccountAsync(id), cancel);

    private async Task<WebmailUser?> DescribeAsync(Visit visit, AccountRecord user)
    {
        if (await owners.FindAsync(user, visit.Http.RequestAborted) is not var (ids, periods))
        {
            return null;
        }

        visit.UseLanguage(user.Language, user.TenantLanguage);
        var identities = await ListIdentitiesAsync(user);
        return new(user.Address, ids.Person, ids.Account, periods, identities)
        {
            Language = user.Language,
            DefaultLanguage = visit.Language.Tag == Language.English.Tag ? null : visit.Language.Tag,
        };
    }

    /// <summary>Leaves out a right to a whole domain, which is no address that a menu could offer.</summary>
    private async Task<WebmailIdentity[]> ListIdentitiesAsync(AccountRecord user)
    {
        var candidates = await addresses.ListCandidatesAsync(user);
        _ = candidates.RemoveAll(static one => one.Address is ['@', ..] or ['*', '@', ..]);
        var usable = await addresses.KeepUsableAsync(user, candidates, static one => one.Address);
        return
        [
            .. usable.Prepend(new(user.Address, user)).DistinctBy(static one => DomainName.FoldAddress(one.Address))
                .Select(static one => new WebmailIdentity(one.Address, one.Named?.DisplayName ?? "")),
        ];
    }
}
