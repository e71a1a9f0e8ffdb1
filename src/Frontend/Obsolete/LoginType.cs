using Current = MailCluster.Shared.Sasl.LoginType;

namespace MailCluster.Frontend.Options;

/// <summary>
/// This was an enum in version 0.3.0. It converts to and from its replacement, so that code which reads or sets
/// the options with it still compiles.
/// </summary>
[Obsolete("Use MailCluster.Shared.Sasl.LoginType.")]
public readonly record struct LoginType(Current Value)
{
    public const Current PlainTextLogin = Current.PlainTextLogin;
    public const Current PlainTextAuthentication = Current.PlainTextAuthentication;
    public const Current SecureLogin = Current.SecureLogin;

    public static implicit operator LoginType(Current value) => new(value);

    public static implicit operator Current(LoginType value) => value.Value;

    public static bool operator ==(LoginType left, Current right) => left.Value == right;

    public static bool operator !=(LoginType left, Current right) => left.Value != right;

    public static bool operator ==(Current left, LoginType right) => left == right.Value;

    public static bool operator !=(Current left, LoginType right) => left != right.Value;

    public override string ToString() => Value.ToString();
}
