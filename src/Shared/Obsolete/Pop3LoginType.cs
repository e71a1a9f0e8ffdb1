using Current = MailCluster.Shared.Sasl.LoginType;

namespace MailCluster.Shared.Pop3;

/// <summary>
/// This was an enum in version 0.3.0. It converts to and from its replacement, so that code which reads or sets
/// the options with it still compiles.
/// </summary>
[Obsolete("Use MailCluster.Shared.Sasl.LoginType.")]
public readonly record struct Pop3LoginType(Current Value)
{
    public const Current PlainTextLogin = Current.PlainTextLogin;
    public const Current PlainTextAuthentication = Current.PlainTextAuthentication;
    public const Current SecureLogin = Current.SecureLogin;

    public static implicit operator Pop3LoginType(Current value) => new(value);

    public static implicit operator Current(Pop3LoginType value) => value.Value;

    public static bool operator ==(Pop3LoginType left, Current right) => left.Value == right;

    public static bool operator !=(Pop3LoginType left, Current right) => left.Value != right;

    public static bool operator ==(Current left, Pop3LoginType right) => left == right.Value;

    public static bool operator !=(Current left, Pop3LoginType right) => left != right.Value;

    public override string ToString() => Value.ToString();
}
