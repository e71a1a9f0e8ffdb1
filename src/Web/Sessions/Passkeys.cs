using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;
using MailCluster.Web.Hosting;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Identity;
using Microsoft.Extensions.Options;

namespace MailCluster.Web.Sessions;

/// <param name="Options">The JSON for the browser's WebAuthn API.</param>
/// <param name="State">The challenge, encrypted, which the form sends back to any node.</param>
internal sealed record PasskeyChallenge(string Options, string State);

/// <summary>
/// Registers and checks passkeys (WebAuthn) for the person of a session, with ASP.NET Core's handler.
/// </summary>
internal sealed class Passkeys(SecondFactorStore store, ConsoleKeys keys, TimeProvider time)
{
    private static readonly TimeSpan ChallengeLifetime = TimeSpan.FromMinutes(10);

    private static readonly Refusal Rejected = Refusal.Invalid(
        "The passkey", "The passkey was not accepted, or this page was open for too long. Try again.");

    public async Task<PasskeyChallenge> BeginRegistrationAsync(Visit visit)
    {
        using var owner = await LoadAsync(visit);
        var name = visit.Session!.Caller.Name;
        var made = await HandlerOf(owner).MakeCreationOptionsAsync(
            new() { Id = owner.Id, Name = name, DisplayName = name }, visit.Http);
        return new(made.CreationOptionsJson, await ProtectAsync(visit, made.AttestationState));
    }

    public async Task<Outcome<FactorRow>> EndRegistrationAsync(Visit visit, string name)
    {
        using var owner = await LoadAsync(visit);
        if (await UnprotectAsync(visit) is not var (state, _)
            || await HandlerOf(owner).PerformAttestationAsync(new()
            {
                HttpContext = visit.Http, CredentialJson = visit.Field("credential"), AttestationState = state,
            }) is not { Passkey: { } passkey, UserEntity.Id: { } handle })
        {
            return Rejected;
        }

        return new FactorRow(Base64Url.EncodeToString(passkey.CredentialId), FactorKind.Passkey, name, time.GetUtcNow())
        {
            PublicKey = passkey.PublicKey, Counter = passkey.SignCount, IsBackupEligible = passkey.IsBackupEligible,
            Handle = long.Parse(handle, CultureInfo.InvariantCulture),
        };
    }

    public async Task<PasskeyChallenge> BeginLoginAsync(Visit visit)
    {
        using var owner = await LoadAsync(visit);
        var made = await HandlerOf(owner).MakeRequestOptionsAsync(owner.Id, visit.Http);
        return new(made.RequestOptionsJson, await ProtectAsync(visit, made.AssertionState));
    }

    public async Task<Refusal?> EndLoginAsync(Visit visit)
    {
        using var owner = await LoadAsync(visit);
        return await UnprotectAsync(visit) is var (state, challenged)
            && await HandlerOf(owner).PerformAssertionAsync(new()
            {
                HttpContext = visit.Http, CredentialJson = visit.Field("credential"), AssertionState = state,
            }) is { Passkey: { } passkey }
            && await store.TryUsePasskeyAsync(
                visit.Session!.Login.Id, Base64Url.EncodeToString(passkey.CredentialId), passkey.SignCount, challenged,
                visit.Http.RequestAborted)
            ? null : Rejected;
    }

    /// <summary>The password is the first factor, so a security key without a PIN is enough.</summary>
    private static PasskeyHandler<string> HandlerOf(PasskeyOwner owner) =>
        new(owner.Manager, Options.Create(new IdentityPasskeyOptions { UserVerificationRequirement = "preferred" }));

    /// <summary>
    /// All passkeys of a person have one user handle. The first gets the permanent id, unless that is a row number
    /// from before 0.8.0. The login's id of an administrator is random anyway.
    /// </summary>
    private async Task<PasskeyOwner> LoadAsync(Visit visit)
    {
        var login = visit.Session!.Login;
        var rows = (await store.ListAsync(login.Id, visit.Http.RequestAborted))
            .RemoveAll(static row => row.Kind != FactorKind.Passkey);
        var handle = rows is [.., var newest] ? newest.Handle ?? login.Id
            : login is { Id: > 0, PermanentId: >= IdentityRules.RandomIdMin } ? login.PermanentId : login.Id;
        return new(
            IdentityRules.Text(handle),
            [
                .. rows.Select(static row => new UserPasskeyInfo(
                    Base64Url.DecodeFromChars(row.Id), row.PublicKey!, row.Created, (uint)row.Counter, null, false,
                    row.IsBackupEligible, false, [], [])),
            ]);
    }

    /// <summary>A challenge is valid only in the session that it was made for.</summary>
    private async Task<IDataProtector> ProtectorAsync(Visit visit) => (await keys.GetAsync(visit.Http.RequestAborted))
        .Data.CreateProtector("passkey", Convert.ToHexString(visit.Session!.Stored.Hash));

    private async Task<string> ProtectAsync(Visit visit, string? state) => (await ProtectorAsync(visit)).Protect(
        string.Create(CultureInfo.InvariantCulture, $"{time.GetUtcNow().ToUnixTimeMilliseconds()} {state}"));

    private async Task<(string State, DateTimeOffset Challenged)?> UnprotectAsync(Visit visit)
    {
        try
        {
            var parts = (await ProtectorAsync(visit)).Unprotect(visit.Field("state")).Split(' ', 2);
            var challenged =
                DateTimeOffset.FromUnixTimeMilliseconds(long.Parse(parts[0], CultureInfo.InvariantCulture));
            return time.GetUtcNow() - challenged < ChallengeLifetime ? (parts[1], challenged) : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }
}
