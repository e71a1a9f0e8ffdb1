namespace MailCluster.LoadTest.Clients;

/// <summary>The simulated clients of one client plan. Used only on the event loop's thread.</summary>
internal interface IClients
{
    /// <summary>Starts the clients that stay connected for the whole run.</summary>
    void Start();

    /// <summary>Starts or queues one operation, and returns immediately.</summary>
    /// <param name="intended">
    /// The scheduled start, in nanoseconds of the loop's clock. Latency is measured from it.
    /// </param>
    void Arrive(long intended);

    /// <summary>Stops the clients that are only waiting.</summary>
    void Stop();
}
