using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Commands;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>The settings of sendmail. They have a file of their own, because every local user must read them.</summary>
internal sealed class SendmailSettings
{
    public const string Variable = "MAILCLUSTER_SENDMAIL_CONFIG";
    public const string DefaultFile = "/etc/mailcluster/sendmail.json";

    public string Server { get; set; } = "127.0.0.1:25";

    public string Queue { get; set; } = "/var/spool/mailcluster-sendmail";

    /// <summary>Completes addresses without a domain.</summary>
    public string Domain { get; set; } = System.Net.Dns.GetHostName();

    /// <summary>The addresses that receive the mail of local names. The name "*" matches all others.</summary>
    public Dictionary<string, string> Aliases { get; set; } = [];

    /// <summary>The domains whose addresses are local names. Null stands for the names of this machine.</summary>
    public string[]? LocalDomains { get; set; }

    public int MaxMessageSize { get; set; } = 36 * 1024 * 1024;

    /// <exception cref="CommandException">The file is invalid.</exception>
    public static SendmailSettings Load()
    {
        var file = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } named ? named : DefaultFile;
        try
        {
            var settings = JsonSerializer.Deserialize(File.ReadAllText(file), SendmailJson.Default.SendmailSettings)
                ?? new();
            return !HostAndPort.TryParse(settings.Server, out _, out _)
                ? throw new JsonException("Server must be HOST:PORT.")
                : Uri.CheckHostName(settings.Domain) != UriHostNameType.Dns
                    ? throw new JsonException("Domain is invalid.")
                : !Path.IsPathRooted(settings.Queue) ? throw new JsonException("Queue must be an absolute path.")
                : settings.MaxMessageSize is < 1024 or > 1 << 30
                    ? throw new JsonException("MaxMessageSize must be from 1024 to 1073741824.")
                : settings;
        }
        catch (Exception fault) when (fault is JsonException or IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.Configuration, $"{file}: {fault.Message}");
        }
    }
}

[JsonSourceGenerationOptions(
    ReadCommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, PropertyNameCaseInsensitive = true,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(SendmailSettings))]
internal sealed partial class SendmailJson : JsonSerializerContext;
