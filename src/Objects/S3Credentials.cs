using Amazon.Runtime;
using MailCluster.Actors.Storage;

namespace MailCluster.Objects;

/// <summary>
/// An access key from a file or from the environment, and from nowhere else. The file is read again when it changes.
/// </summary>
internal sealed class S3Credentials : AWSCredentials
{
    private const string KeyVariable = "AWS_ACCESS_KEY_ID";
    private const string SecretVariable = "AWS_SECRET_ACCESS_KEY";
    private const string TokenVariable = "AWS_SESSION_TOKEN";
    private const int FileOctetsMax = 64 * 1024;

    private readonly string? _file;
    private volatile Loaded _loaded;

    /// <exception cref="ObjectStoreException">There are no credentials. The message says why.</exception>
    public S3Credentials(string? file)
    {
        _file = file is null ? null : Path.GetFullPath(file);
        _loaded = _file is null ? new(FromEnvironment(), default) : Load(_file);
    }

    public override ImmutableCredentials GetCredentials()
    {
        try
        {
            if (_file is not null && WrittenAt(_file) != _loaded.Written)
            {
                _loaded = Load(_file);
            }
        }
        catch (Exception failure) when (failure is ObjectStoreException or IOException or UnauthorizedAccessException)
        {
            // The file is being replaced. The previous key is used until the new one can be read.
        }

        return _loaded.Value;
    }

    /// <summary>Reads an AWS credentials file, or variable assignments as for a shell or systemd.</summary>
    private static Loaded Load(string file)
    {
        try
        {
            var written = WrittenAt(file);
            using var reader = new StreamReader(file, detectEncodingFromByteOrderMarks: true);
            var text = new char[FileOctetsMax];
            return new(Parse(file, new string(text, 0, reader.ReadBlock(text)).Replace("\0", null)), written);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Problem($"The credentials file {file} cannot be read: {failure.Message}");
        }
    }

    /// <summary>Kubernetes updates a mounted secret by replacing the target of a link.</summary>
    private static DateTime WrittenAt(string file) =>
        (File.ResolveLinkTarget(file, returnFinalTarget: true) ?? new FileInfo(file)).LastWriteTimeUtc;

    private static ImmutableCredentials Parse(string file, string text)
    {
        var (profiles, profile) = (new Dictionary<string, Dictionary<string, string>>(), "default");
        foreach (var line in text.Split(['\r', '\n'], StringSplitOptions.TrimEntries))
        {
            if (line is ['[', .. var name, ']'])
            {
                profile = name.Trim().ToLowerInvariant();
            }
            else if (line is not (['#', ..] or [';', ..]) && line.Split(['=', ':'], 2) is [var key, var value])
            {
                _ = profiles.TryAdd(profile, new(StringComparer.OrdinalIgnoreCase));
                profiles[profile][key.Trim().Split(' ', '\t')[^1]] = Clean(value.Split(" #")[0]);
            }
        }

        var values = profiles.Count == 1 ? profiles.Values.First() : profiles.GetValueOrDefault("default");
        return Of(name => values?.GetValueOrDefault(name), $"The credentials file {file}") ?? throw Problem(
            values is null && profiles.Count > 1
                ? $"The credentials file {file} has several profiles, and none is named \"default\"."
                : $"The credentials file {file} needs the lines \"aws_access_key_id = ...\" and "
                    + "\"aws_secret_access_key = ...\".");
    }

    private static ImmutableCredentials FromEnvironment() =>
        Of(static name => Clean(Environment.GetEnvironmentVariable(name) ?? ""), "The environment") ?? throw Problem(
            $"The object store has no credentials. Set Store.Objects.CredentialsFile, or {KeyVariable} and "
            + $"{SecretVariable} in the environment.");

    private static ImmutableCredentials? Of(Func<string, string?> find, string source)
    {
        if (find(KeyVariable) is not { Length: > 0 } key || find(SecretVariable) is not { Length: > 0 } secret)
        {
            return null;
        }

        return (key + secret).AsSpan().ContainsAnyExceptInRange('!', '~')
            ? throw Problem($"{source} has a space or a non-ASCII character in the access key or its secret.")
            : new(key, secret, find(TokenVariable) is { Length: > 0 } token ? token : null);
    }

    private static string Clean(string value) => value.Trim().Trim('"', '\'', '\u201C', '\u201D', '\uFEFF');

    private static ObjectStoreException Problem(string message) => new(ObjectFault.Unavailable, message);

    private sealed record Loaded(ImmutableCredentials Value, DateTime Written);
}
