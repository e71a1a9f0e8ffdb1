using MailCluster.LoadTest.Loops;

namespace MailCluster.LoadTest.Measuring;

/// <summary>
/// Times the commands of one connection. Each starts when the previous one ends, except that pipelined MAIL, RCPT and
/// DATA start together. It uses the time that the event loop has already read.
/// </summary>
/// <param name="meter">Null if nothing is measured.</param>
internal sealed class CommandTimer(CommandMeter? meter)
{
    private long _since = meter?.Now ?? 0;
    private bool _isLost;

    /// <summary>Excludes the time in which the client did not wait for the server.</summary>
    public void Restart() => _since = meter?.Now ?? 0;

    /// <summary>Records the end of a command, and returns its outcome.</summary>
    public Outcome End(Stage stage, Outcome outcome)
    {
        if (meter is null || _isLost)
        {
            return outcome;
        }

        // A lost connection fails one command, and one that the generator closed fails none. After 421, the
        // server closes the connection (RFC 5321 §3.8).
        _isLost = outcome.Code is 0 or 421;
        if (outcome.End != ConnectionEnd.ClosedHere)
        {
            meter.Record(stage, outcome.IsDone, meter.Now - _since);
        }

        // A server may send the replies to an envelope together, so its later commands would seem to take no time.
        if (stage is not (Stage.Mail or Stage.Rcpt))
        {
            _since = meter.Now;
        }

        return outcome;
    }

    /// <summary>Records the end of a step without a reply code, such as a TLS handshake.</summary>
    public Outcome End(Stage stage, bool succeeded, Connection connection) =>
        End(stage, succeeded ? Outcome.Done : Outcome.Lost(stage, connection));
}
