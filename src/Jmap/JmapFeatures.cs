using MailCluster.Jmap.Core;

namespace MailCluster.Jmap;

/// <summary>
/// Lists the features, and creates one instance of each class of this project that they need. The node does not
/// register those classes, so that a node without JMAP never loads them.
/// </summary>
internal sealed class JmapFeatures(IServiceProvider node, JmapSettings settings) : IServiceProvider, IDisposable
{
    private static readonly Type[] Types =
    [
        typeof(CoreFeature),
        typeof(Blobs.BlobFeature),
        typeof(Emails.EmailFeature),
        typeof(Emails.SnippetFeature),
        typeof(Mailboxes.MailboxFeature),
        typeof(Threads.ThreadFeature),
        typeof(Queries.QueryFeature),
        typeof(Changes.ChangeFeature),
        typeof(Push.PushFeature),
        typeof(Sending.SubmissionFeature), typeof(Sending.IdentityFeature), typeof(Sending.VacationFeature),
        typeof(Sieve.SieveFeature), typeof(Quotas.QuotaFeature),
    ];

    private readonly Dictionary<Type, object> _instances = new() { [typeof(JmapSettings)] = settings };

    /// <summary>The constructor of a feature must not read this.</summary>
    public JmapFeature[] All => field ??= [.. Types.Select(GetService).Cast<JmapFeature>()];

    public object? GetService(Type serviceType)
    {
        if (serviceType.Assembly != typeof(JmapFeatures).Assembly)
        {
            return serviceType == typeof(IServiceProviderIsService) ? null : node.GetService(serviceType);
        }

        lock (_instances)
        {
            return serviceType == typeof(JmapFeatures) ? this
                : _instances.GetValueOrDefault(serviceType) ?? node.GetService(serviceType)
                    ?? (_instances[serviceType] = ActivatorUtilities.CreateInstance(this, serviceType));
        }
    }

    public void Dispose()
    {
        lock (_instances)
        {
            _instances.Values.OfType<IDisposable>().Reverse().ToList().ForEach(static one => one.Dispose());
        }
    }
}
