using System.Reflection;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Tidy.Tests;

public sealed class LogEventTests
{
    private const string Page = "docs/log-events.md";

    private const string Introduction = """
        # Log events

        Each line that MailCluster itself logs has one of these event ids. An id keeps its meaning in later versions, so
        match on the id rather than on the text. A name in braces is a field of the line. Lines of Akka.NET and ASP.NET
        Core have ids of their own.

        Do not edit this page. `./test.sh --only Tidy.Tests --write-docs` generates it from the code.

        | Id | Level | Message |
        |---|---|---|

        """;

    private static readonly (string Method, LoggerMessageAttribute Event)[] Events =
    [
        .. from assembly in Product.Assemblies
           from type in assembly.GetTypes()
           from method in type.GetMethods(
               BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance
               | BindingFlags.DeclaredOnly)
           let logged = method.GetCustomAttribute<LoggerMessageAttribute>()
           where logged is not null
           orderby logged.EventId
           select ($"{type.Name}.{method.Name}", logged),
    ];

    [Fact]
    public void Every_log_event_has_an_id_of_its_own()
    {
        Assert.NotEmpty(Events);
        Offences.None(Events.GroupBy(found => found.Event.EventId).Where(id => id.Key <= 0 || id.Count() > 1)
            .Select(id => $"{id.Key}: {string.Join(", ", id.Select(found => found.Method))}"));
    }

    [Fact]
    public void The_manual_lists_every_log_event()
    {
        string page = Introduction + string.Concat(
            from found in Events
            let level = found.Event.Level == LogLevel.None ? "varies" : found.Event.Level.ToString().ToLowerInvariant()
            select $"| {found.Event.EventId} | {level} | {Escape(found.Event.Message)} |\n");
        if (Environment.GetEnvironmentVariable("MAILCLUSTER_WRITE_DOCS") == "1")
        {
            File.WriteAllText(Repository.FullPath(Page), page);
        }

        Assert.Equal(page, Repository.Read(Page).ReplaceLineEndings("\n"));
    }

    private static string Escape(string text) => text.ReplaceLineEndings(" ")
        .Replace("|", "\\|", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal);
}
