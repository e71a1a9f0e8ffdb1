namespace MailCluster.Integration.Support;

/// <summary>
/// A node that sends to <see cref="OtherHosts"/>, shared by a test class. Each test has its own users.
/// </summary>
public sealed class SendingNode : IDisposable
{
    private readonly Workplace _workplace = new();

    public SendingNode()
    {
        NodeSettings settings = new(_workplace) { SeedUsers = 30 };
        // Publish the node in the test DNS like any other server.
        settings.Gateway["Endpoint"] = Hosts.AddHost("example.test").ToString();
        Hosts.Connect(settings);
        Running = Node.Start(settings);
    }

    internal OtherHosts Hosts { get; } = new();

    internal Node Running { get; }

    public void Dispose()
    {
        Running.Dispose();
        Hosts.Dispose();
        _workplace.Dispose();
    }
}
