using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Storage;
using MailCluster.Messages.Downgrading;

namespace MailCluster.Messages;

internal static class MessagesServices
{
    /// <summary>Registers the services that read stored mail. They need a store and the cache expiry.</summary>
    public static IServiceCollection AddMessages(this IServiceCollection services) => services
        .AddSingleton<SurrogateMaildrops>()
        .AddSingleton(static provider => provider.GetRequiredService<IMailStore>().MessageCache)
        .AddSingleton(CreateCacheWriter)
        .AddSingleton<MessageCache>()
        .AddSingleton(static provider => new TextIndexer(
            provider.GetRequiredService<IMailStore>().Bodies, provider.GetRequiredService<IMailStore>().TextIndex,
            provider.GetRequiredService<FolderUses>(), provider.GetRequiredService<ILogger<TextIndexer>>()));

    /// <summary>An entry must be stored before its folder counts as unused, or else the expiry would miss it.</summary>
    private static CacheWriter CreateCacheWriter(IServiceProvider provider)
    {
        var age = provider.GetRequiredService<ExpiryAge>();
        var isShort = age.IsOn && age.Step / 2 < CacheWriter.GatherForMax;
        return new(provider.GetRequiredService<IMessageCache>(), provider.GetRequiredService<TimeProvider>())
        {
            GatherFor = isShort ? age.Step / 2 : CacheWriter.GatherForMax,
        };
    }
}
