namespace MailCluster.Intake.Inspection;

/// <summary>
/// Checks a fully received message before it is accepted, while the client waits for the reply. One instance serves all
/// connections of a listener concurrently.
/// </summary>
internal interface IMessageInspector
{
    /// <summary>
    /// Decides what to do with the message. An inspector enforces its own timeout and chooses its own verdict for
    /// failures. Any exception other than those listed here is a bug.
    /// </summary>
    /// <param name="cancellationToken">Cancelled when the time limit for all inspectors together expires.</param>
    /// <exception cref="Actors.Storage.StoreUnavailableException">The message cannot be read: 451 4.3.0.</exception>
    /// <exception cref="OperationCanceledException">After the token was cancelled: 451 4.7.1.</exception>
    ValueTask<InspectionVerdict> InspectAsync(ArrivedMessage message, CancellationToken cancellationToken);
}
