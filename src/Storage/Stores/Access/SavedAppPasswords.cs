using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Access;

/// <summary>
/// Stores app passwords as JSON in their account's row, so that a login needs only one read. They share the account's
/// salt and iteration count.
/// </summary>
internal static class SavedAppPasswords
{
    public static ImmutableArray<AppPassword> Read(string json, ImmutableArray<byte> salt, int iterations) =>
    [
        .. Parse(json).Select(saved => new AppPassword(
            saved.Number, saved.Name, new ScramKeys(salt, iterations, [.. saved.StoredKey], [.. saved.ServerKey]),
            DateTimeOffset.FromUnixTimeMilliseconds(saved.Created),
            saved.LastUsed is { } used ? DateTimeOffset.FromUnixTimeMilliseconds(used) : null)),
    ];

    /// <exception cref="JsonException">The text is not a list of app passwords.</exception>
    /// <exception cref="ArgumentException">A time is out of range.</exception>
    public static bool IsValid(string json) => Parse(json).TrueForAll(static saved => saved is
        { Name: not null, StoredKey.Length: ScramSha256.KeyOctets, ServerKey.Length: >= ScramSha256.KeyOctets })
        && Read(json, [], 1).Length is > 0 and <= AppPassword.CountMax;

    /// <summary>Returns null for an empty list, which is how the column stores it.</summary>
    public static string? Write(ImmutableArray<AppPassword> passwords) => passwords.IsEmpty ? null
        : JsonSerializer.Serialize(
            [
                .. passwords.Select(password => new SavedAppPassword(
                    password.Number, password.Name, [.. password.Keys.StoredKey], [.. password.Keys.ServerKey],
                    password.Created.ToUnixTimeMilliseconds(), password.LastUsed?.ToUnixTimeMilliseconds())),
            ],
            SavedAppPasswordsJson.Default.ListSavedAppPassword);

    /// <summary>
    /// True if the keys use the same salt and iteration count as the account's app passwords, as they must.
    /// </summary>
    public static bool Fits(AccountRecord account, ScramKeys keys) =>
        account.AppPasswords.IsEmpty || HaveSameSalt(account.AppPasswords[0].Keys, keys);

    /// <summary>Adds a password to the account's list, or returns why it cannot be added.</summary>
    public static DirectoryChange Add(AccountRecord account, AppPassword added, out ImmutableArray<AppPassword> all)
    {
        all = account.AppPasswords;
        if (all.Length >= AppPassword.CountMax
            || !Fits(account, added.Keys) || (account.Keys is { } own && !HaveSameSalt(own, added.Keys)))
        {
            return DirectoryChange.Conflict;
        }

        if (all.Any(there => HasName(there, added.Name)))
        {
            return DirectoryChange.AlreadyExists;
        }

        // The credential version increases with every added password, so a number is never reused.
        all = all.Add(added with { Number = checked((int)account.CredentialVersion) });
        return DirectoryChange.Done;
    }

    public static DirectoryChange Remove(AccountRecord account, string name, out ImmutableArray<AppPassword> left)
    {
        left = account.AppPasswords.RemoveAll(there => HasName(there, name));
        return left.Length == account.AppPasswords.Length ? DirectoryChange.NotFound : DirectoryChange.Done;
    }

    /// <summary>Updates the time of last use. Returns null if that password no longer exists.</summary>
    public static string? WithUse(string json, int number, DateTimeOffset now)
    {
        var saved = Parse(json);
        var index = saved.FindIndex(password => password.Number == number);
        if (index < 0)
        {
            return null;
        }

        saved[index] = saved[index] with { LastUsed = now.ToUnixTimeMilliseconds() };
        return JsonSerializer.Serialize(saved, SavedAppPasswordsJson.Default.ListSavedAppPassword);
    }

    public static string WithoutUse(string json) => JsonSerializer.Serialize(
        Parse(json).ConvertAll(static saved => saved with { LastUsed = null }),
        SavedAppPasswordsJson.Default.ListSavedAppPassword);

    private static List<SavedAppPassword> Parse(string json) =>
        JsonSerializer.Deserialize(json, SavedAppPasswordsJson.Default.ListSavedAppPassword) ?? [];

    private static bool HasName(AppPassword password, string name) =>
        password.Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    private static bool HaveSameSalt(ScramKeys left, ScramKeys right) =>
        left.Iterations == right.Iterations && left.Salt.AsSpan().SequenceEqual(right.Salt.AsSpan());
}

/// <param name="Created">Milliseconds since 1970-01-01 UTC, as everywhere in the store.</param>
internal sealed record SavedAppPassword(
    int Number, string Name, byte[] StoredKey, byte[] ServerKey, long Created, long? LastUsed);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(List<SavedAppPassword>))]
internal sealed partial class SavedAppPasswordsJson : JsonSerializerContext;
