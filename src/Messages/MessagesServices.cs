using MailCluster.Actors.Storage;
using MailCluster.Messages.Downgrading;

namespace MailCluster.Messages;

internal static class MessagesServices
{
    /// <summary>Registers the services that read stored mail. They need an <see cref="IMailStore"/>.</summary>
    public static IServiceCollection AddMessages(this IServiceCollection services) => services
        .AddSingleton<SurrogateMaildrops>()
        .AddSingleton(static provider => provider.GetRequiredService<IMailStore>().MessageCache)
        .AddSingleton<CacheWriter>()
        .AddSingleton<MessageCache>()
        .AddSingleton(static provider => new TextIndexer(
            provider.GetRequiredService<IMailStore>().Bodies, provider.GetRequiredService<IMailStore>().TextIndex,
            provider.GetRequiredService<ILogger<TextIndexer>>()));
}
