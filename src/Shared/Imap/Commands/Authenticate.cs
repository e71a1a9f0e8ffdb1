using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// AUTHENTICATE. RFC 9051 §6.2.2. "AUTHENTICATE" SP auth-type [SP initial-resp]; initial-resp = base64 / "=" (RFC 4959
/// §3).
/// </summary>
internal static class Authenticate
{
    public static readonly ImapCommandSpec Spec =
        new("AUTHENTICATE", ImapStates.NotAuthenticated, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeAtom(out var name))
        {
            session.Bad("AUTHENTICATE expects a mechanism name");
            return;
        }

        ReadOnlyMemory<byte>? initialResponse = null;
        if (arguments.TryTakeSpace())
        {
            if (!arguments.TryTakeAString(out var text) || !arguments.IsAtEnd
                || !SaslBase64.TryDecodeInitialResponse(text, out var octets))
            {
                session.Bad("The initial response is not base64");
                return;
            }

            initialResponse = octets;
        }

        var mechanism = session.Options.Mechanisms.FirstOrDefault(
            offered => offered.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (mechanism is null)
        {
            session.No(null, "Unsupported authentication mechanism");
        }
        else if (!session.Options.AllowsMechanism(mechanism, session.Channel))
        {
            session.No("PRIVACYREQUIRED", "TLS is required; use STARTTLS first");
        }
        else
        {
            var exchange = session.Options.CreateSaslExchange(mechanism, session.Binding)
                ?? throw new InvalidOperationException($"{mechanism} is advertised but not implemented.");
            session.Login.Begin(session, exchange, initialResponse);
        }
    }
}
