using System.Diagnostics;

namespace MailCluster.NodeHost;

/// <summary>Finds the services of the running node, through the diagnostic event of .NET's host builder.</summary>
internal sealed class HostWatch : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>, IDisposable
{
    private readonly IDisposable _subscription;
    private volatile IServiceProvider? _services;

    public HostWatch() => _subscription = DiagnosticListener.AllListeners.Subscribe(this);

    /// <summary>The services of the host that was built last.</summary>
    public IServiceProvider Services => _services ?? throw new InvalidOperationException("No node has been started.");

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == "Microsoft.Extensions.Hosting")
        {
            // The subscription ends with the listener, which the builder disposes.
            _ = value.Subscribe(this);
        }
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "HostBuilt", Value: { } host })
        {
            _services = (IServiceProvider?)host.GetType().GetProperty(nameof(Services))!.GetValue(host);
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    public void Dispose() => _subscription.Dispose();
}
