namespace MailCluster.Frontend.Options;

public enum OtlpProtocol
{
    Grpc,
    HttpProtobuf,
}

/// <param name="OtlpEndpoint">If null, the endpoint comes from the environment, or nothing is exported.</param>
public sealed record TelemetryOptions(Uri? OtlpEndpoint, OtlpProtocol OtlpProtocol, int TracesPerThousand)
{
    internal static TelemetryOptions Read(OptionReader reader)
    {
        var text = reader.OptionalText(
            "OtlpEndpoint",
                "The URL of the collector, such as \"http://collector:4317\". If null, nothing is exported unless the "
                + "environment sets an endpoint.");
        Uri? endpoint = null;
        if (text is not null && (!Uri.TryCreate(text, UriKind.Absolute, out endpoint)
            || endpoint.Scheme is not ("http" or "https")))
        {
            reader.Fault("OtlpEndpoint", "an http or https address, such as \"http://collector:4317\", or null");
        }

        return new(
            endpoint,
            reader.Choice(
                "OtlpProtocol", OtlpProtocol.Grpc,
                    "The export protocol. Most collectors accept Grpc on port 4317 and HttpProtobuf on port 4318."),
            reader.Number(
                "TracesPerThousand", 10, 0, 1000,
                "The sampling rate: how many of every 1000 messages and commands are traced. A message's trace runs "
                + "from MAIL to the commit, and a command's has a span for each wait. Both cover all nodes involved. "
                + "A trace costs about 50 µs and 2 KiB, so the overhead of the default is negligible."));
    }
}
