namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for Sieve scripts.</summary>
internal static class SieveRoles
{
    public const string Script = """{"content":"keep;","activate":false}""";

    /// <summary>The message is "To: a" and an empty line.</summary>
    public const string Test =
        """{"message":"VG86IGENCg0K","script":"a","content":"keep;","from":"","to":"a@b.test"}""";

    public static RoleRow[] Rows { get; } =
    [
        .. Of("users/{address}/sieve", "users/{address}/sieve", Who.ReadMailbox, Who.ChangeMailbox),
        .. Of("tenants/{name}/sieve", "tenants/{tenant}/sieve", Who.ReadTenant, Who.ChangeTenant),
        .. Of("sieve", "sieve", Who.ReadHost, Who.Host),
    ];

    private static RoleRow[] Of(string route, string path, Who reads, Who changes)
    {
        string[] stored = [$"POST {path}/deactivate", $"PUT {path}/main {Script}"];
        return
        [
            new($"GET {route}", reads) { Path = path },
            new($"GET {route}/{{script}}", reads) { Path = $"{path}/main", Before = stored },
            new($"PUT {route}/{{script}}", changes, "sieve.put", Script) { Path = $"{path}/main" },
            new($"DELETE {route}/{{script}}", changes, "sieve.remove") { Path = $"{path}/main", Before = stored },
            new($"POST {route}/{{script}}/activate", changes, "sieve.activate")
            {
                Path = $"{path}/main/activate", Before = stored,
            },
            new($"POST {route}/deactivate", changes, "sieve.deactivate")
            {
                Path = $"{path}/deactivate", Before = [.. stored, $"POST {path}/main/activate"],
            },
            new($"POST {route}/test", reads, null, Test) { Path = $"{path}/test" },
        ];
    }
}
