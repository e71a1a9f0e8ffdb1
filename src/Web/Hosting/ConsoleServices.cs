using MailCluster.Intake;
using MailCluster.Web.Pages.Migration;
using MailCluster.Web.Sessions;
using MailCluster.Web.Webmail;

namespace MailCluster.Web.Hosting;

/// <summary>
/// The services that only the console needs. They are kept apart from the node's, so that a node whose console is
/// never opened loads none of them. Any other service comes from the node.
/// </summary>
internal sealed class ConsoleServices : IServiceProvider, IDisposable
{
    /// <summary>The constructors of these classes may take the services of the console and of the node.</summary>
    private static readonly Type[] Singletons =
    [
        typeof(ConsoleSessions),
        typeof(ConsoleKeys),
        typeof(LoginAttempts), typeof(IdentityProofs), typeof(PasswordChanges),
        typeof(Passkeys), typeof(ProviderTrips),
        typeof(WebmailApi), typeof(WebmailUsers), typeof(SenderAddresses),
        typeof(UserFileImport), typeof(PreviewSeal),
    ];

    private readonly IServiceProvider _node;
    private readonly ServiceProvider _own;

    public ConsoleServices(IServiceProvider node, ConsoleSettings settings, ConsoleAssets assets)
    {
        var services = new ServiceCollection().AddSingleton(settings).AddSingleton(assets);
        foreach (var type in Singletons)
        {
            services.AddSingleton(type, _ => ActivatorUtilities.CreateInstance(this, type));
        }

        (_node, _own) = (node, services.BuildServiceProvider());
    }

    public object? GetService(Type serviceType) =>
        serviceType == typeof(IServiceProviderIsService) ? null
        : _own.GetService(serviceType) ?? _node.GetService(serviceType);

    public void Dispose() => _own.Dispose();
}
