using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.UserImports;

/// <summary>Decides what one user gets from the old server's list, and describes it. It does no I/O.</summary>
internal sealed class LoginDecision
{
    private readonly StoredLogin _login;

    /// <summary>Why nothing is carried for the user, or null.</summary>
    private readonly string? _obstacle;

    public LoginDecision(StoredLogin login, ImportedUser listed, ListedLogin row, bool updates)
    {
        _login = login;
        _obstacle = (login.IsMoving, updates) switch
        {
            (false, _) => "only moving users are updated",
            (_, false) => "--update-moving carries the change",
            _ => null,
        };
        Change = new(login, login.Record, login.Holders, null);
        if (!login.HasPassword(listed.Keys, listed.ForeignHash))
        {
            DecidePassword(listed, row.PasswordLocked);
        }

        if (row.Suspended is { } isLocked)
        {
            DecideLock(isLocked);
        }
    }

    public LoginChange Change { get; private set; }

    /// <summary>Each text continues a sentence that starts with the user's address.</summary>
    public List<string> Changes { get; } = [];

    /// <inheritdoc cref="Changes"/>
    public List<string> Differences { get; } = [];

    /// <summary>True if the list has a password, or a lock in its place, that the user does not get.</summary>
    public bool KeepsOtherPassword { get; private set; }

    private void DecidePassword(ImportedUser listed, bool isLocked)
    {
        var isImported = _login.Record.HasFlag(ImportedLogin.Password) && !_login.IsManaged;
        if (listed is { Keys: null, ForeignHash: null } && !isLocked)
        {
            // A list that was exported without its passwords must not lock everybody out.
            if (isImported)
            {
                Differences.Add("has no password in the file, and keeps the one that was imported earlier");
            }

            return;
        }

        var obstacle = isImported ? _obstacle : "the one here stays, because it may have been set here";
        if (listed.Keys is { } keys && _login.HasAppPasswords && !HasSameSalt(keys))
        {
            obstacle ??= "it does not fit the salt of the app passwords, so set it with \"user passwd\"";
        }

        if (obstacle is not null)
        {
            Differences.Add($"has {(isLocked ? "a locked" : "another")} password in the file; {obstacle}");
            KeepsOtherPassword = true;
            return;
        }

        Change = Change with { Password = listed };
        Changes.Add(isLocked ? "loses the password, which is locked in the file" : "gets the password of the file");
    }

    private bool HasSameSalt(ScramKeys keys) =>
        _login.Keys?.Iterations == keys.Iterations && _login.Keys.Salt.SequenceEqual(keys.Salt);

    private void DecideLock(bool isLocked)
    {
        var (record, holders) = ImportedLogins.FollowLock(_login.Record, _login.Holders, isLocked);
        if (_obstacle is null)
        {
            Change = Change with { Record = record, Holders = holders };
        }

        if (isLocked == (_login.Holders != Party.None))
        {
            return;
        }

        var follows = isLocked == (holders != Party.None);
        if ((follows ? _obstacle : "that stays, because it may have been set here") is { } obstacle)
        {
            var state = isLocked ? "locked in the file, but active" : "active in the file, but suspended";
            Differences.Add($"is {state} here; {obstacle}");
            return;
        }

        Changes.Add(isLocked ? "is suspended, so logins and new mail are refused" : "is resumed");
    }
}
