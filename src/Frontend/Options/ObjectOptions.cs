using MailCluster.Actors.Storage;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the settings for objects and sealed bodies in the section Store.</summary>
internal static class ObjectOptions
{
    private const long AuditRateMin = 64 * 1024;

    public static StoreOptions AddTo(StoreOptions store, OptionReader reader)
    {
        var objects = reader.Section("Objects",
            "An object store for message bodies above 64 KiB (see object-storage.md). It needs Store.MasterKeyFile.",
            Read);
        var seals = reader.OptionalFlag("SealBodies",
            "Compresses and encrypts new message bodies in the database too. It needs Store.MasterKeyFile. If null, it "
            + "is on when Store.Objects is set and not ReadOnly.") ?? objects is { ReadOnly: false };
        if ((seals || objects is not null) && store.MasterKeyFile is null)
        {
            reader.Fault("MasterKeyFile",
                "a key file, because Store.Objects and Store.SealBodies encrypt mail. \"mailcluster master-key "
                + "create\" writes one");
        }

        return store with { Objects = objects, SealBodies = seals };
    }

    /// <summary>Reads the place of a copy of the bucket. Returns null if none is set.</summary>
    public static ObjectStoreOptions? ReadCopy(OptionReader reader)
    {
        var preset = new ObjectStoreOptions(ObjectStoreKind.None) { Timeout = TimeSpan.FromMinutes(1) };
        var options = preset with
        {
            Directory = Text("Directory", "A directory with the copy, as `rclone sync` writes it."),
            Endpoint = Text("Endpoint", "The URL of the S3 server that has the copy."),
            Bucket = Text("Bucket", "The S3 bucket with the copy."),
            Region = reader.Text("Region", preset.Region, "Like Store.Objects.Region.").Trim(),
            PathStyle = reader.Flag("PathStyle", true, "Like Store.Objects.PathStyle."),
            CredentialsFile = reader.OptionalText(
                "CredentialsFile", "Like Store.Objects.CredentialsFile. The key must be able to get and list objects."),
            CaFile = reader.OptionalText("CaFile", "Like Store.Objects.CaFile."),
        };
        var isS3 = options.Bucket.Length + options.Endpoint.Length > 0;
        if (!isS3 && options.Directory.Length == 0)
        {
            return null;
        }

        options = options with { Kind = isS3 ? ObjectStoreKind.S3 : ObjectStoreKind.Directory };
        Check(options, reader);
        return options;

        string Text(string key, string why) => reader.OptionalText(key, why)?.Trim() ?? "";
    }

    private static ObjectStoreOptions? Read(OptionReader reader)
    {
        var preset = new ObjectStoreOptions(ObjectStoreKind.None);
        var kind = reader.Choice("Kind", ObjectStoreKind.None,
            "The kind of object store. If this key is absent, it follows from Bucket or Directory.");
        var options = preset with
        {
            Endpoint = Text("Endpoint", "The URL of the S3 server, such as `https://s3.eu-central-1.amazonaws.com`."),
            Bucket = Text("Bucket", "The S3 bucket. It must exist, and no other cluster may use it."),
            Region = reader.Text("Region", preset.Region, "The region for which S3 requests are signed.").Trim(),
            PathStyle = reader.Flag("PathStyle", true,
                "Puts the bucket into the path of requests. If false, it becomes part of the host name."),
            CredentialsFile = reader.OptionalText("CredentialsFile",
                "A file with the lines `aws_access_key_id = ...` and `aws_secret_access_key = ...`. It is read again "
                + "when it changes. If null, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment are used."),
            CaFile = reader.OptionalText("CaFile",
                "A file with the root CA of an https Endpoint, in PEM or DER. Only its CAs are trusted. If null, the "
                + "system's are."),
            Directory = Text("Directory",
                "An existing directory to use instead of S3. In a cluster, all nodes must mount the same one."),
            ReadOnly = reader.Flag("ReadOnly", false,
                "Reads objects, but neither writes nor deletes any. New bodies stay in the database."),
            Timeout = reader.Duration("Timeout", preset.Timeout, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(2),
                "The time limit of a request, plus one second per MiB. After it, a new body goes into the database."),
            BackupRetention = reader.Duration(
                "BackupRetention", preset.BackupRetention, TimeSpan.Zero, TimeSpan.FromDays(3650),
                "How long an object is kept after the database has stopped using it. A backup of the database "
                + "restores whole for this long. Set it to at least the age of your oldest backup."),
            AuditInterval = reader.Duration(
                "AuditInterval", preset.AuditInterval, TimeSpan.Zero, TimeSpan.FromDays(365),
                "The time between two passes of the background audit, which checks at most 20 objects a second. Keep "
                + "it well below BackupRetention. 0 turns it off."),
            AuditRate = reader.Size("AuditRate", preset.AuditRate, 0, long.MaxValue,
                "The bytes of mail per second that the background audit downloads and authenticates, at least 64 KiB. "
                + "With 0, it only compares the sizes of objects."),
            CopyLag = reader.Duration("CopyLag", preset.CopyLag, TimeSpan.Zero, TimeSpan.FromDays(30),
                "The longest time that a new object needs to reach the bucket's copy at a second site (see "
                + "second-site.md). When stored mail is packed or moved into a new object, the database keeps its "
                + "bytes for this long. It must be shorter than BackupRetention. 0 turns it off."),
            CacheSize = reader.Size("CacheSize", preset.CacheSize, 0, long.MaxValue,
                "The size of this node's cache of objects, in objects-cache in the data directory. 0 turns it off."),
            PackAfter = reader.Duration("PackAfter", preset.PackAfter, TimeSpan.Zero, TimeSpan.FromDays(3650),
                "Moves mail of this age out of the database, many messages to an object (see cold-mail.md). Its parsed "
                + "headers and text index expire in folders that were not listed or searched for as long. 0 turns it "
                + "off."),
            PackRate = reader.Size("PackRate", preset.PackRate, 64 * 1024, long.MaxValue,
                "The most bytes per second that this node packs. It may rewrite as many again."),
        };
        var isS3 = options.Bucket.Length + options.Endpoint.Length > 0;
        options = options with
        {
            Kind = reader.IsSet("Kind") ? kind
                : isS3 ? ObjectStoreKind.S3
                : options.Directory.Length > 0 ? ObjectStoreKind.Directory
                : ObjectStoreKind.None,
        };
        Check(options, reader);
        return options.Kind == ObjectStoreKind.None ? null : options;

        string Text(string key, string why) => reader.OptionalText(key, why)?.Trim() ?? "";
    }

    private static void Check(ObjectStoreOptions options, OptionReader reader)
    {
        if (options.Kind == ObjectStoreKind.Directory && options.Directory.Length == 0)
        {
            reader.Fault("Directory", "a directory (this setting is required with Kind Directory)");
        }

        if (options.Kind == ObjectStoreKind.None && options.PackAfter > TimeSpan.Zero && !reader.IsSet("Kind"))
        {
            reader.Fault("PackAfter", "0, because neither Bucket nor Directory is set");
        }

        if (options.AuditRate is > 0 and < AuditRateMin)
        {
            reader.Fault("AuditRate", "0, or at least 64 KiB");
        }

        if (options.Kind == ObjectStoreKind.None && options.CopyLag > TimeSpan.Zero && !reader.IsSet("Kind"))
        {
            reader.Fault("CopyLag", "0, because neither Bucket nor Directory is set");
        }
        else if (options.CopyLag > TimeSpan.Zero && options.CopyLag >= options.BackupRetention)
        {
            reader.Fault("CopyLag", "less than BackupRetention, because a lagging standby needs released objects");
        }

        if (options.Kind != ObjectStoreKind.S3)
        {
            return;
        }

        if (!Uri.TryCreate(options.Endpoint, UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "" })
        {
            reader.Fault("Endpoint", "an http or https URL without a path, such as \"https://s3.example.test\"");
        }

        if (options.Bucket.Length == 0
            || !options.Bucket.All(static each => char.IsAsciiLetterOrDigit(each) || each is '-' or '.' or '_'))
        {
            reader.Fault("Bucket", "the name of a bucket, without \"s3://\" or a path");
        }

        if (options.Directory.Length > 0 && !reader.IsSet("Kind"))
        {
            reader.Fault("Directory", "null, because Endpoint and Bucket select S3");
        }
    }
}
