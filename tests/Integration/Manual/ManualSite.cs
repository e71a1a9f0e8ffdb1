using System.Net;
using MailCluster.Integration.Support;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.FileProviders;
using Xunit;

namespace MailCluster.Integration.Manual;

/// <summary>Builds the manual's site, and serves it under a path, as GitHub Pages does.</summary>
internal sealed class ManualSite : IAsyncDisposable
{
    /// <summary>Debian's build, because a copy from pip on the PATH may lack the theme.</summary>
    private const string MkDocs = "/usr/bin/mkdocs";

    private const string BasePath = "/manual";

    private readonly PhysicalFileProvider _files;
    private readonly WebApplication _server;

    private ManualSite(string folder)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _files = new PhysicalFileProvider(folder);
        _server = builder.Build();
        _server.UseStaticFiles(new StaticFileOptions { FileProvider = _files, RequestPath = BasePath });
    }

    public string Url => $"{_server.Urls.Single()}{BasePath}/";

    public static async Task<ManualSite> StartAsync(Workplace workplace)
    {
        ToolResult build = Build(Programs.Root, workplace.File("html"));
        Assert.True(build.ExitCode == 0, build.Output);
        ManualSite site = new(workplace.File("html"));
        await site._server.StartAsync();
        return site;
    }

    public static ToolResult Build(string checkout, string output)
    {
        Tool.Require("mkdocs");
        return Tool.Try(MkDocs, null, "build", "--config-file", $"{checkout}/mkdocs.yml", "--site-dir", output);
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _files.Dispose();
    }
}
