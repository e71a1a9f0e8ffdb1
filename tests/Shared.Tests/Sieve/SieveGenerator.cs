namespace MailCluster.Shared.Tests.Sieve;

/// <summary>Writes random scripts for the message of <see cref="SieveRig"/>.</summary>
internal sealed class SieveGenerator(Random random)
{
    public const string Require =
        """
        require ["body", "comparator-i;ascii-numeric", "copy", "date", "editheader", "encoded-character", "envelope",
          "fileinto", "imap4flags", "index", "regex", "reject", "relational", "subaddress", "variables"];

        """;

    private int _folders;

    public string Script() => Require + Block(depth: 0, commands: 12).Replace('\'', '"');

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

    private string Block(int depth, int commands) =>
        string.Concat(Enumerable.Range(0, commands).Select(_ => Command(depth) + "\n"));

    private string Inner(int depth) => $"{{\n{Block(depth + 1, random.Next(1, 3))}}}";

    private string Command(int depth) => random.Next(depth < 2 ? 40 : 16) switch
    {
        // Each folder is used once, because Dovecot merges the flags of repeated actions (compare RFC 5232 §3).
        < 7 => $"fileinto {Pick("", ":copy", ":flags 'x'")} 'F{_folders++}{Pick("", "-${n}", "-${m}")}';",
        7 or 8 => $"{Pick("addflag", "setflag", "removeflag")} {Pick("'a'", "'b a'", @"['\\Seen', 'c']")};",
        9 => $"set {Pick("", ":lower", ":upper", ":upperfirst :lower")} 'n' {Pick("'aB${n}'", "'${hex:41}b'", "'7'")};",
        10 or 11 => $"set :length 'm' '{Pick("${0}", "${1}", "${2}", "${n}ü")}';",
        12 => $"addheader {Pick("", ":last")} {Pick("'X-Score' '12'", "'Cc' 'ed@other.test'", "'Subject' 'shop'")};",
        13 => $"deleteheader {Pick("'x-score'", ":index 1 'subject'", ":contains 'to' 'other'")};",
        14 => $"redirect {Pick("", ":copy")} '{Pick("a@b.test", "C <c@d.test>")}';",
        15 => depth == 0 ? "" : Pick("stop;", "discard;", "discard;", "", "", "reject 'No';"),
        < 30 => $"if {Test(0)} {Inner(depth)}",
        < 36 => $"if {Test(0)} {Inner(depth)} else {Inner(depth)}",
        _ => $"if {Test(0)} {Inner(depth)} elsif {Test(0)} {Inner(depth)}",
    };

    private string Test(int depth) => random.Next(depth < 2 ? 18 : 15) switch
    {
        < 4 => Matched($"header {Pick("", "", ":index 1", ":index 1 :last")}", Field()),
        < 7 => Matched($"address {Part()}", Pick("'from'", "'To'", "['cc', 'to']")),
        7 => Matched($"envelope {Part()}", Pick("'from'", "'to'", "['to', 'from']")),
        8 => Matched("string", Pick("'${n}'", "['${1}', '${2}']", "'${m}'")),

        // After an edit of the header, Dovecot's ":raw" misses text that is in the body (RFC 5173 §5.1).
        9 => $"body {Pick("", ":text", ":content 'text'", ":content 'image'")} :contains {Pick("'FREE'", "'no'")}",
        10 or 11 => Matched(
            $"date {Pick(":originalzone", ":zone '+0930'", ":zone '-1100'")}",
            Pick("'date'", "'received'")
            + $" '{Pick("hour", "date", "julian", "weekday", "zone", "iso8601", "std11")}'"),
        12 => $"exists {Field()}",
        13 => $"size {Pick(":over", ":under")} {Pick("100", "1K")}",
        14 => $"hasflag {Pick("'A'", "'c b'", ":count 'ge' '2'", ":contains 'een'")}",
        15 => $"not {Test(depth + 1)}",
        _ => $"{Pick("allof", "anyof")} ({Test(depth + 1)}, {Test(depth + 1)})",
    };

    private string Field() => Pick("'Subject'", "'x-score'", "'from'", "'x-empty'", "'cc'", "['received', 'to']");

    private string Part() => Pick("", ":all", ":localpart", ":domain", ":user", ":detail");

    private string Matched(string test, string arguments)
    {
        // In Dovecot "string" is case-sensitive by default, contrary to RFC 5228 §2.7.3.
        var casemap = test == "string" ? ":comparator 'i;ascii-casemap'" : "";
        var text = Pick(casemap, casemap, ":comparator 'i;octet'");
        var relation = $"'{Pick("gt", "ge", "lt", "le", "eq", "ne")}'";

        // With ":index", Dovecot counts no field at all. RFC 5260 §6 limits the test to the selected one.
        var (match, keys) = random.Next(test.Contains(":index", StringComparison.Ordinal) ? 6 : 7) switch
        {
            0 => ($"{text} :is", Pick("''", "['ANN', 'shop']", "['else.test', 'example.test']", "'007'")),
            1 => ($"{text} :contains", Pick("''", "'E'", "'.test'", "['0', 'grüße']", "'${n}'")),

            // Dovecot is wrong about some patterns that have both "?" and "*".
            2 or 3 => ($"{text} :matches", Pick("'*'", "'*e*'", "'*.*t'", "'???'", "'*0*0*'", "'[*] *'", "'b*@*'")),
            4 => ($"{text} :regex", Pick("'^([a-z]+)@'", "'([[:digit:]]{2})(.)'", "'(SHOP|test)$'", "'^$'")),
            5 => ($":comparator 'i;ascii-numeric' :value {relation}", Pick("'7'", "'18'", "'0'")),
            _ => ($":comparator 'i;ascii-numeric' :count {relation}", Pick("'0'", "'1'", "'3'")),
        };
        return $"{test} {match} {arguments} {keys}";
    }
}
