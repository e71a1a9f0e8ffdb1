using System.Collections.Immutable;
using System.Net;

namespace MailCluster.Frontend.Options;

/// <summary>The values of <see cref="BindingTls"/> that HTTP supports.</summary>
internal enum WebTls
{
    Implicit,
    None,
}

/// <summary>One public web listener.</summary>
internal sealed record WebBindingOptions(string Name, ImmutableArray<IPEndPoint> Endpoints, WebTls Tls)
{
    public ImmutableArray<IPNetwork> ProxyProtocolFrom { get; init; } = [];

    public ImmutableArray<IPNetwork> ForwardedHeadersFrom { get; init; } = [];

    public bool RedirectToHttps { get; init; }

    internal static WebBindingOptions Read(OptionReader reader)
    {
        var binding = ReadListener(reader);
        var redirects = reader.OptionalFlag("RedirectToHttps",
            "Makes a listener without TLS answer ACME challenges and redirect every other request to HTTPS, so that "
            + "it never shows a login. If null, this applies to a listener on port 80 without ForwardedHeadersFrom.");
        if (redirects == true && binding.Tls != WebTls.None)
        {
            reader.Fault("RedirectToHttps", "false or null, unless Tls is None");
        }

        return binding with
        {
            RedirectToHttps = redirects ?? (binding is { Tls: WebTls.None, ForwardedHeadersFrom.IsEmpty: true }
                && binding.Endpoints.Any(static endpoint => endpoint.Port == 80)),
        };
    }

    private static WebBindingOptions ReadListener(OptionReader reader) => new(
        reader.Text("Name", "web", "A unique name that identifies the listener in logs, metrics and the ready file."),
        reader.Endpoints("Endpoint", "127.0.0.1:8443,[::1]:8443",
            "The addresses and ports to listen on. With port 0, the system picks a port and the ready file reports "
            + "it."),
        reader.Choice("Tls", WebTls.Implicit,
            "Implicit serves HTTPS with the certificates of the Tls section. None serves plain HTTP, for use behind "
            + "an ingress or another proxy that terminates TLS."))
    {
        ProxyProtocolFrom = reader.Networks("ProxyProtocolFrom", [],
            "The addresses of trusted proxies, whose connections must begin with a PROXY v1 or v2 header. The list is "
            + "empty by default, because the header can claim any client address."),
        ForwardedHeadersFrom = reader.Networks("ForwardedHeadersFrom", [],
            "The addresses of trusted HTTP proxies, whose X-Forwarded-For and X-Forwarded-Proto headers give the "
            + "client's address and scheme. These headers are ignored from any other address."),
    };
}

/// <summary>The public web listeners, which share one set of limits.</summary>
internal sealed record WebOptions
{
    public ImmutableArray<WebBindingOptions> Bindings { get; init; } = [];

    public int? MaxConnections { get; init; } = 10_000;

    public int? MaxConnectionFromSingleIP { get; init; } = 500;

    internal static WebOptions Read(OptionReader reader)
    {
        var preset = new WebOptions();
        return new()
        {
            Bindings = reader.Sections("Bindings", "[]",
                "The web listeners. There are none by default.", [], WebBindingOptions.Read),
            MaxConnections = reader.Limit("MaxConnections", preset.MaxConnections, 1, int.MaxValue,
                "The maximum number of concurrent connections to all web listeners of this node. Further ones are "
                + "closed at once, so that web clients cannot use up the memory that mail needs."),
            MaxConnectionFromSingleIP = reader.Limit(
                "MaxConnectionFromSingleIP", preset.MaxConnectionFromSingleIP, 1, int.MaxValue,
                "The maximum number of concurrent web connections to this node from one IPv4 address or IPv6 /64 "
                + "network. A browser opens up to six. Proxies in ForwardedHeadersFrom are exempt."),
        };
    }
}
