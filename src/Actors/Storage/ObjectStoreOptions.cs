namespace MailCluster.Actors.Storage;

internal enum ObjectStoreKind
{
    None,
    S3,
    Directory,
}

/// <summary>The settings under Store.Objects.</summary>
internal sealed record ObjectStoreOptions(ObjectStoreKind Kind)
{
    public string Endpoint { get; init; } = "";

    public string Bucket { get; init; } = "";

    public string Region { get; init; } = "us-east-1";

    public bool PathStyle { get; init; } = true;

    /// <summary>If null, the credentials come from the environment.</summary>
    public string? CredentialsFile { get; init; }

    /// <summary>The only CAs to trust for the endpoint. If null, the system's are trusted.</summary>
    public string? CaFile { get; init; }

    public string Directory { get; init; } = "";

    public bool ReadOnly { get; init; }

    /// <summary>The time limit of a request. Each MiB that it transfers adds a second.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    public TimeSpan BackupRetention { get; init; } = TimeSpan.FromDays(35);

    /// <summary>How long the database keeps the bytes of a new object that holds old mail (decision 103).</summary>
    public TimeSpan CopyLag { get; init; }

    public long CacheSize { get; init; } = 1L << 30;

    /// <summary>The age at which mail is cold (decision 99), or zero if no mail is packed.</summary>
    public TimeSpan PackAfter { get; init; }

    /// <summary>The most bytes per second for each of the jobs that write packs, on one node.</summary>
    public long PackRate { get; init; } = 8L << 20;

    /// <summary>The time between two passes of the background audit, or zero if there is none.</summary>
    public TimeSpan AuditInterval { get; init; } = TimeSpan.FromDays(7);

    /// <summary>The bytes of mail that the background audit reads per second, or 0 if it only compares sizes.</summary>
    public long AuditRate { get; init; }

    /// <summary>Names the bucket or the directory in messages.</summary>
    public string Location => Kind == ObjectStoreKind.S3 ? $"{Endpoint.TrimEnd('/')}/{Bucket}" : Directory;
}
