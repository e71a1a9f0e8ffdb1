using System.Security.Cryptography;

namespace MailCluster.Web.Hosting;

/// <summary>Serves the embedded files of the folder Assets, and the provider's logo. It needs no store.</summary>
internal sealed class ConsoleAssets
{
    public const string Prefix = "/assets/";
    public const string Logo = "logo";

    private const int LogoBytesMax = 1024 * 1024;

    private readonly Dictionary<string, Asset> _assets = [];

    public ConsoleAssets(ConsoleSettings settings, ILogger log)
    {
        var assembly = typeof(ConsoleAssets).Assembly;
        foreach (var name in assembly.GetManifestResourceNames())
        {
            using var stream = assembly.GetManifestResourceStream(name)!;
            _assets[name] = Read(stream, name);
        }

        _assets[Logo] = ReadLogo(settings.LogoFile, log) ?? _assets["logo.svg"];
    }

    /// <summary>
    /// The URL contains a hash of the content, so that browsers can cache it and still see an upgrade.
    /// </summary>
    public string UrlOf(string name) => Urls.To(Prefix + name, ("v", _assets[name].Version));

    /// <returns>False if there is no such file.</returns>
    public async Task<bool> TryServeAsync(Visit visit)
    {
        if (!visit.Path.StartsWith(Prefix, StringComparison.Ordinal)
            || !_assets.TryGetValue(visit.Path[Prefix.Length..], out var asset))
        {
            return false;
        }

        var response = visit.Http.Response;
        (response.ContentType, response.ContentLength) = (asset.Type, asset.Content.Length);

        // During a rolling upgrade, the page may have come from a node with another version of the file.
        if (visit.Query("v") == asset.Version)
        {
            response.Headers.CacheControl = "public, max-age=31536000, immutable";
        }

        await response.Body.WriteAsync(asset.Content, visit.Http.RequestAborted);
        return true;
    }

    private static Asset? ReadLogo(string? file, ILogger log)
    {
        try
        {
            using var stream = file is null ? null : File.OpenRead(file);
            return stream is null ? null
                : stream.Length <= LogoBytesMax ? Read(stream, file!)
                : throw new IOException("The file is larger than 1 MiB.");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            ConsoleLog.LogoUnreadable(log, exception.Message);
            return null;
        }
    }

    private static Asset Read(Stream stream, string name)
    {
        var content = new byte[stream.Length];
        stream.ReadExactly(content);
        var type = Path.GetExtension(name).ToUpperInvariant() switch
        {
            ".CSS" => "text/css; charset=utf-8",
            ".JS" => "text/javascript; charset=utf-8",
            ".SVG" => "image/svg+xml",
            ".PNG" => "image/png",
            ".JPG" or ".JPEG" => "image/jpeg",
            ".WEBP" => "image/webp",
            _ => "text/plain; charset=utf-8",
        };
        return new(content, type, Convert.ToHexStringLower(SHA256.HashData(content), 0, 6));
    }

    private sealed record Asset(byte[] Content, string Type, string Version);
}
