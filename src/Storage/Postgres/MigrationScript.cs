using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;

namespace MailCluster.Storage.Postgres;

/// <summary>One file of Migrations/Postgres.</summary>
internal sealed partial record MigrationScript(int Version, string Name, string Text)
{
    /// <summary>The schema of version 0.7.0. The scripts up to it depend on running in one transaction.</summary>
    public const int LastBlocking = 61;

    private const string Folder = "Postgres/";

    /// <summary>True if the script must not hold up the nodes that are running.</summary>
    public bool IsOnline => Version > LastBlocking;

    public static ImmutableArray<MigrationScript> ReadAll()
    {
        var assembly = typeof(MigrationScript).Assembly;
        var scripts = ImmutableArray.CreateBuilder<MigrationScript>();
        foreach (var resource in assembly.GetManifestResourceNames().Order(StringComparer.Ordinal))
        {
            if (resource.StartsWith(Folder, StringComparison.Ordinal))
            {
                var name = Path.GetFileNameWithoutExtension(resource[Folder.Length..]);
                using var reader = new StreamReader(assembly.GetManifestResourceStream(resource)!);
                scripts.Add(new(int.Parse(name[..4], CultureInfo.InvariantCulture), name, reader.ReadToEnd()));
            }
        }

        return scripts.ToImmutable();
    }

    /// <summary>Returns the name of the index that the statement creates or drops concurrently, or null.</summary>
    public static string? ConcurrentIndexOf(string statement) =>
        ConcurrentIndex().Match(statement) is { Success: true } match ? match.Groups["name"].Value : null;

    /// <summary>Returns the statements without comments, and with single spaces outside quoted text.</summary>
    public ImmutableArray<string> Statements() =>
    [
        .. Token().Replace(Text, static token => token.Value[0] switch
            {
                '\'' or '$' => token.Value,
                ';' => "\0",
                _ => " ",
            })
            .Split('\0', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
    ];

    public ImmutableArray<string> CreatedTables() => Names(CreatedTable());

    /// <summary>Returns the existing tables whose readers or writers have to wait for this script.</summary>
    public ImmutableArray<string> LockedTables() => [.. Names(LockedTable()).Except(CreatedTables())];

    private ImmutableArray<string> Names(Regex pattern) =>
    [
        .. Statements().SelectMany(statement => pattern.Matches(statement))
            .Select(static match => match.Groups["name"].Value).Distinct(),
    ];

    [GeneratedRegex(@"'[^']*'|(\$[a-z]*\$).*?\1|(?:\s|--[^\n]*)+|;", RegexOptions.Singleline)]
    private static partial Regex Token();

    [GeneratedRegex(@"^(CREATE (UNIQUE )?|DROP )INDEX CONCURRENTLY (IF (NOT )?EXISTS )?(?<name>[a-z_0-9]+)( ON |$)")]
    private static partial Regex ConcurrentIndex();

    [GeneratedRegex(@"^CREATE TABLE (?<name>[a-z_0-9]+)")]
    private static partial Regex CreatedTable();

    [GeneratedRegex(
        @"(^(ALTER|DROP) TABLE|^(CREATE|CREATE OR REPLACE|DROP) TRIGGER .*? ON| REFERENCES) (?<name>[a-z_0-9]+)")]
    private static partial Regex LockedTable();
}
