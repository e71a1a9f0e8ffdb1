using System.Text.RegularExpressions;
using MailCluster.Storage.Postgres;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>The locks of a new PostgreSQL migration must not last longer on a large table.</summary>
public sealed class MigrationRuleTests
{
    private const string Constant = @"(-?\d+|'[^']*'|true|false)";

    private const string Alteration =
        $@"(ADD COLUMN \w+ (smallint|integer|bigint|boolean|text|bytea)(\[\])?( COLLATE ""C"")?"
        + $@"(( NOT NULL)? DEFAULT {Constant})?|DROP (COLUMN|CONSTRAINT) \w+"
        + $@"|ALTER COLUMN \w+ (DROP NOT NULL|DROP DEFAULT|SET DEFAULT {Constant})"
        + "|REPLICA IDENTITY FULL"
        + @"|ADD CONSTRAINT \w+ (CHECK|FOREIGN KEY) ((?!, (ADD|ALTER) ).)* NOT VALID)";

    [Fact]
    public void No_new_script_holds_up_running_nodes() =>
        Assert.Empty(MigrationScript.ReadAll().Where(script => script.IsOnline).SelectMany(Faults));

    [Theory]
    [InlineData(true, "ALTER TABLE a ADD COLUMN b text NOT NULL DEFAULT ';', ADD COLUMN c bigint; -- it's; short")]
    [InlineData(true, "CREATE TABLE n (a bigint REFERENCES a); CREATE INDEX i ON n (a); INSERT INTO n VALUES (1)")]
    [InlineData(true, "CREATE FUNCTION f() RETURNS trigger AS $$ BEGIN\n UPDATE a SET b = 1; END $$ LANGUAGE plpgsql")]
    [InlineData(true, "CREATE INDEX CONCURRENTLY i\n ON a (b); DROP INDEX CONCURRENTLY j;")]
    [InlineData(true, "ALTER TABLE a ADD CONSTRAINT c CHECK (b > 0) NOT VALID")]
    [InlineData(false, "ALTER TABLE a ADD CONSTRAINT c CHECK (b > 0)")]
    [InlineData(false, "CREATE INDEX i ON a (b)")]
    [InlineData(false, "ALTER TABLE a ADD COLUMN b text; CREATE INDEX CONCURRENTLY i ON a (b)")]
    [InlineData(false, "UPDATE a SET b = 1")]
    [InlineData(false, "CREATE TABLE n (a bigint); INSERT INTO n VALUES ((SELECT count(*) FROM a))")]
    [InlineData(false, "ALTER TABLE a ADD COLUMN b bigint DEFAULT nextval('s')")]
    [InlineData(false, "ALTER TABLE a ALTER COLUMN b TYPE bigint")]
    [InlineData(false, "ALTER TABLE a ALTER COLUMN b SET NOT NULL")]
    [InlineData(false, "DROP TABLE a; DROP TABLE b; DROP TRIGGER t ON c; CREATE TABLE n (d bigint REFERENCES d)")]
    public void The_rule_tells_short_scripts_from_long_ones(bool isAllowed, string text) =>
        Assert.Equal(isAllowed, !Faults(new(100, "sample", text)).Any());

    private static IEnumerable<string> Faults(MigrationScript script)
    {
        if (script.LockedTables().Length > OnlineMigration.LockedTablesMax)
        {
            return [$"{script.Name} locks too many tables. Split it."];
        }

        string[] allowed =
        [
            @"(?!.*SELECT)(CREATE TABLE \w+ \(|INSERT INTO \w+ (\(.*\) )?VALUES )",
            "(CREATE|CREATE OR REPLACE|DROP) (FUNCTION|TRIGGER|SEQUENCE) ",
            @"DROP TABLE \w+$",
            $@"ALTER TABLE \w+ {Alteration}(, {Alteration})*$",
            .. script.CreatedTables().Select(table => $@"(CREATE (UNIQUE )?INDEX \w+ ON|ALTER TABLE) {table} "),
        ];
        var statements = script.Statements();
        return statements.All(statement => MigrationScript.ConcurrentIndexOf(statement) is not null) ? []
            : statements.Where(statement => !allowed.Any(pattern => Regex.IsMatch(statement, "^" + pattern)))
                .Select(statement => $"{script.Name} breaks the rules in docs/extending.md: {statement}");
    }
}
