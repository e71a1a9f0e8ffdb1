using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Access.Sessions;
using MailCluster.Frontend.Options;
using MailCluster.Intake.Http;
using MailCluster.Storage.Stores.Diagnosis;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Terms;
using MailCluster.Web.Hosting;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the web console, and the recorders whose figures it shows.</summary>
internal static partial class ConsoleComposition
{
    public static void AddConsole(this IServiceCollection services)
    {
        services.AddSingleton<IActivityStore, ActivityStore>().AddSingleton<LoginRecorder>();
        services.AddSingleton<DailyUsageStore>().AddSingleton(static provider => new SentRecorder(
            provider.GetRequiredService<DailyUsageStore>().AddSentAsync, provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton(static provider => new ArrivalRecorder(
            provider.GetRequiredService<DomainSetupStore>().SetArrivedAsync,
            provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton(static provider =>
        {
            var spool = provider.GetRequiredService<ISpoolStore>();
            var quarantine = provider.GetRequiredService<QuarantineSize>();
            return new ActivityRecorder(
                provider.GetRequiredService<IActivityStore>(), () => quarantine.Queued(spool.Count),
                provider.GetRequiredService<MailTraceOptions>(), provider.GetRequiredService<TimeProvider>());
        });
        services.AddSingleton(WebArea.At("console", Urls.Root, Build));
        services.AddSingleton(CreateSystemMail);
        services.AddSingleton(static provider =>
        {
            var options = provider.GetRequiredService<MailClusterOptions>().Console;
            return new WebSessionLimits(options.IdleTimeout, options.SessionLifetime);
        });
    }

    private static SystemMail CreateSystemMail(IServiceProvider node)
    {
        var options = node.GetRequiredService<MailClusterOptions>().Console;
        var languages = new LanguageCatalog(options.Language, options.LanguageDirectory);
        var log = node.GetRequiredService<ILoggerFactory>().CreateLogger("MailCluster.Console");
        foreach (var problem in languages.Problems)
        {
            LogTranslationProblem(log, problem);
        }

        return new(
            languages,
            new(options.ProviderName, options.WebmailUrl, options.SupportUrl, options.LegalUrl, options.PrivacyUrl));
    }

    [LoggerMessage(4209, LogLevel.Warning, "Could not load a translation: {Problem}")]
    private static partial void LogTranslationProblem(ILogger log, string problem);

    /// <summary>The console's assembly is loaded only when this method runs, at the console's first request.</summary>
    private static RequestDelegate Build(IServiceProvider node)
    {
        var options = node.GetRequiredService<MailClusterOptions>().Console;
        var settings = new ConsoleSettings(options.ProviderName, options.LogoFile)
        {
            WebmailUrl = WebAddressOf(options.WebmailUrl),
            IsWebmailLogin = options.WebmailLogin,
        };
        var console = new WebConsole(node, settings);
        node.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(console.Dispose);
        return console.InvokeAsync;
    }

    /// <summary>Returns the link in ASCII, as a Location header needs it, or null if it leads to no web page.</summary>
    private static string? WebAddressOf(string? link)
    {
        if (link is null || new Uri(link) is not { Scheme: "https" or "http" } url)
        {
            return null;
        }

        return new UriBuilder(url) { Host = url.IdnHost }.Uri.AbsoluteUri;
    }
}
