using System.Xml.Linq;
using MailCluster.Storage.Stores.Access;
using MailCluster.Web.Hosting;
using Microsoft.AspNetCore.Antiforgery;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace MailCluster.Web.Sessions;

/// <summary>The services that depend on the console's key.</summary>
internal sealed record ConsoleProtection(IDataProtectionProvider Data, IAntiforgery Antiforgery, FlashCookie Flash);

/// <summary>
/// Sets up Data Protection with the one key in the store. Automatic key rotation is off, because a node would reject
/// another node's forms until it had read the new key. The key grants no access: sessions are random numbers.
/// </summary>
internal sealed class ConsoleKeys(WebSessionStore store, TimeProvider time)
{
    private volatile ConsoleProtection? _protection;

    /// <summary>Reads the key at the first call, and again after a failure.</summary>
    public async ValueTask<ConsoleProtection> GetAsync(CancellationToken cancellationToken)
    {
        if (_protection is null)
        {
            var key = XElement.Parse(await store.GetKeyAsync(MakeKey, cancellationToken));
            var services = Build(new KeyList([key]));
            var data = services.GetRequiredService<IDataProtectionProvider>();
            _protection = new(data, services.GetRequiredService<IAntiforgery>(), new(data.CreateProtector("flash")));
        }

        return _protection;
    }

    /// <summary>
    /// The services get no logger, because they log an error for every stale cookie that a client sends.
    /// </summary>
    private static ServiceProvider Build(KeyList keys)
    {
        var services = new ServiceCollection().AddLogging();
        services.AddDataProtection().SetApplicationName("mailcluster").DisableAutomaticKeyGeneration()
            .AddKeyManagementOptions(options => options.XmlRepository = keys);
        services.AddAntiforgery(options =>
        {
            (options.FormFieldName, options.SuppressXFrameOptionsHeader) = (Visit.TokenField, true);
            (options.Cookie.Name, options.Cookie.Path) = ("mailcluster_form", Urls.Root);

            // With Strict, following a link from another site would replace the cookie and expire the open forms.
            options.Cookie.SameSite = SameSiteMode.Lax;
            options.Cookie.SecurePolicy = CookieSecurePolicy.SameAsRequest;
        });
        return services.BuildServiceProvider();
    }

    private string MakeKey()
    {
        var keys = new KeyList([]);
        using var services = Build(keys);
        var now = time.GetUtcNow();
        _ = services.GetRequiredService<IKeyManager>().CreateNewKey(now.AddDays(-1), now.AddYears(100));
        return keys.GetAllElements().Single().ToString();
    }

    private sealed class KeyList(List<XElement> keys) : IXmlRepository
    {
        public IReadOnlyCollection<XElement> GetAllElements() => keys;

        public void StoreElement(XElement element, string friendlyName) => keys.Add(element);
    }
}
