using System.Collections.Immutable;

namespace MailCluster.Frontend.Observability;

/// <summary>The directories of one controller for this process: its own group, then its visible ancestors.</summary>
/// <param name="Directories">Empty if the process has no group.</param>
internal sealed record ControlGroupPaths(bool IsVersion1, ImmutableArray<string> Directories)
{
    /// <param name="root">The directory that contains proc and sys.</param>
    /// <param name="controller">Its name in version 1, such as "memory".</param>
    /// <exception cref="IOException">/proc/self/cgroup or /proc/self/mountinfo cannot be read.</exception>
    public static ControlGroupPaths Find(string root, string controller)
    {
        // "4:memory:/path" is v1 and "0::/path" is v2. If a v1 line lists the controller, v1 applies.
        string? own = null;
        var isVersion1 = false;
        foreach (var line in File.ReadLines(Path.Combine(root, "proc/self/cgroup")))
        {
            var parts = line.Split(':', 3);
            if (parts is [_, var controllers, var path] && controllers.Split(',').Contains(controller))
            {
                own = path;
                isVersion1 = true;
                break;
            }

            if (parts is ["0", "", var unified])
            {
                own = unified;
            }
        }

        if (own is null || Mount(root, isVersion1 ? controller : null) is not var (from, at))
        {
            return new(isVersion1, []);
        }

        return new(isVersion1, Climb(root, from, at, own));
    }

    /// <summary>
    /// Finds the cgroup mount. A line looks like "36 35 98:0 /from /at rw,noatime master:1 - cgroup cgroup rw,memory",
    /// with spaces in paths escaped in octal (proc(5)).
    /// </summary>
    /// <param name="controller">Null for version 2, which has one mount for all.</param>
    private static (string From, string At)? Mount(string root, string? controller)
    {
        foreach (var line in File.ReadLines(Path.Combine(root, "proc/self/mountinfo")))
        {
            var halves = line.Split(" - ", 2);
            if (halves.Length == 2 && halves[0].Split(' ') is [_, _, _, var from, var at, ..]
                && halves[1].Split(' ') is [var kind, _, var options]
                && IsWanted(kind, options))
            {
                return (from, at.Replace("\\040", " ", StringComparison.Ordinal));
            }
        }

        return null;

        bool IsWanted(string kind, string options) =>
            controller is null ? kind == "cgroup2" : kind == "cgroup" && options.Split(',').Contains(controller);
    }

    private static ImmutableArray<string> Climb(string root, string from, string at, string own)
    {
        var top = Path.Join(root, at);
        // In a container, the mount starts at the container's own group, so the host's path does not exist here.
        var below = from == "/" ? own
            : own.StartsWith(from + "/", StringComparison.Ordinal) ? own[from.Length..] : "/";
        var directories = ImmutableArray.CreateBuilder<string>();
        for (; below.Length > 1; below = below[..below.LastIndexOf('/')])
        {
            var directory = Path.Join(top, below);
            if (Directory.Exists(directory))
            {
                directories.Add(directory);
            }
        }

        directories.Add(top);
        return directories.DrainToImmutable();
    }
}
