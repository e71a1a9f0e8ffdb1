using Current = MailCluster.Shared.Smtp.SmtpRole;

namespace MailCluster.Frontend.Options;

/// <summary>
/// This was an enum in version 0.3.0. It converts to and from its replacement, so that code which reads or sets
/// the options with it still compiles.
/// </summary>
[Obsolete("Use MailCluster.Shared.Smtp.SmtpRole.")]
public readonly record struct SmtpRole(Current Value)
{
    public const Current Gateway = Current.Gateway;
    public const Current Relay = Current.Relay;
    public const Current Submission = Current.Submission;

    public static implicit operator SmtpRole(Current value) => new(value);

    public static implicit operator Current(SmtpRole value) => value.Value;

    public static bool operator ==(SmtpRole left, Current right) => left.Value == right;

    public static bool operator !=(SmtpRole left, Current right) => left.Value != right;

    public static bool operator ==(Current left, SmtpRole right) => left == right.Value;

    public static bool operator !=(Current left, SmtpRole right) => left != right.Value;

    public override string ToString() => Value.ToString();
}
