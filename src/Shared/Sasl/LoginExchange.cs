namespace MailCluster.Shared.Sasl;

/// <summary>
/// The LOGIN mechanism, which has no RFC ([MS-XLOGIN] §2.2). The server prompts for "Username:" and then "Password:".
/// An initial response is the user name.
/// </summary>
internal sealed class LoginExchange : ISaslExchange
{
    private static readonly SaslStep.Challenge AskUser = new("Username:"u8.ToArray());
    private static readonly SaslStep.Challenge AskPassword = new("Password:"u8.ToArray());

    private string? _user;
    private SaslStep.CheckPassword? _question;

    public SaslStep Begin(ReadOnlyMemory<byte>? initialResponse) =>
        initialResponse is { } response ? Respond(response) : AskUser;

    public SaslStep Respond(ReadOnlyMemory<byte> response)
    {
        if (_question is not null || !SaslText.TryDecode(response.Span, out var text))
        {
            return new SaslStep.Failed(SaslFailure.Malformed);
        }

        if (_user is null)
        {
            _user = text;
            return AskPassword;
        }

        _question = new SaslStep.CheckPassword(string.Empty, _user, text);
        return _question;
    }

    public SaslStep Answer(SaslAnswer answer) =>
        PasswordCheck.Conclude(_question ?? throw new InvalidOperationException("No answer is expected now."), answer);
}
