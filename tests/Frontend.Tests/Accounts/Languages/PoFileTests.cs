using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Accounts.Languages;
using MailCluster.Shared.Translations;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts.Languages;

public sealed class PoFileTests : IDisposable
{
    private const string Polish =
        """
        msgid ""
        msgstr "Content-Type: text/plain; charset=ISO-8859-2\n"
        "Plural-Forms: nplurals=3; plural=(n==1 ? 0 : n%10>=2 && n%10<=4 && (n%100<10 "
        "|| n%100>=20) ? 1 : 2);\n"

        #, fuzzy, python-brace-format
        #| msgid "Log out"
        msgid "Log in"
        msgstr "Wyloguj"

        #, fuzzy
        #~ msgid "Old"
        #~ msgstr "Stary"

        msgid "Pass"
        "word"
        msgstr "Hasło \"#1\""

        msgctxt "other"
        msgid "Password"
        msgstr "Inne"

        msgid "Save"
        msgstr ""

        msgid "{count} device"
        msgid_plural "{count} devices"
        msgstr[0] "jedno"
        msgstr[1] "{count} urządzenia"
        msgstr[2] "{count} urządzeń"
        """;

    private const string Valid = "msgid \"Save\"\nmsgstr \"Enregistrer\"\n";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    [Theory]
    [InlineData("utf-8", false, "\n")]
    [InlineData("utf-8", true, "\r\n")]
    [InlineData("utf-16", true, "\r\n")]
    [InlineData("utf-16BE", false, "\r")]
    [InlineData("iso-8859-2", false, " \n\t")]
    public void A_file_is_read_as_editors_save_it(string charset, bool hasMark, string lineEnd)
    {
        var encoding = CodePagesEncodingProvider.Instance.GetEncoding(charset) ?? Encoding.GetEncoding(charset);
        var catalog = Add("pl_PL.PO", (hasMark ? "\uFEFF" : "") + Polish.ReplaceLineEndings(lineEnd), encoding);

        var polish = catalog.Choose("pl");

        Assert.Empty(catalog.Problems);
        Assert.Equal(
            ["Hasło \"#1\"", "Log in", "Old", "Save"],
            ((string[])["Password", "Log in", "Old", "Save"]).Select(text => polish.Text(text)));
        Assert.Equal(
            ["0 urządzeń", "jedno", "12 urządzeń", "22 urządzenia"],
            ((int[])[0, 1, 12, 22]).Select(count => polish.Plural(count, "{count} device", "{count} devices")));
    }

    [Theory]
    [InlineData("msgid \"a\"\nmsgstr \"open", "4: The line must be")]
    [InlineData("msgid \"a\"\nmsgstr \"an \"inner\" quote\"", "4: The line must be")]
    [InlineData("msgid \"a\"\nmsgstr \"l\\'a\"", "4: The line must be")]
    [InlineData("msgid \"a\"\nmsgid \"b\"", "4: This line must begin with msgstr.")]
    [InlineData("msgid \"a\"", "3: A msgstr must follow")]
    [InlineData("msgid \"a\"\nmsgstr \"été\"", "4: The line is neither in UTF-8")]
    [InlineData(Valid, "3: Line 1 has the same msgid.")]
    public void A_broken_file_names_its_line_and_English_is_used(string rest, string problem)
    {
        var catalog = Add("fr.po", Valid + rest, Encoding.Latin1);

        Assert.Contains($"fr.po:{problem}", Assert.Single(catalog.Problems), StringComparison.Ordinal);
        Assert.Equal("Save", catalog.Choose("fr").Text("Save"));
    }

    [Theory]
    [InlineData("Delete {name}?", "Effacer {nom} ?", "The English text has no placeholder {nom}.")]
    [InlineData("Delete {name}?", "Effacer %s ?", "The placeholder {name} is missing.")]
    [InlineData("Please [log in].", "Entrez.", "Put the words of the link")]
    [InlineData("1,234.5", "10.234,5", "Change only the separators")]
    [InlineData("1,234.5", "1", "Change only the separators")]
    public void A_wrong_entry_names_its_line_and_the_others_are_used(string id, string text, string problem)
    {
        var catalog = Add("fr.po", $"{Valid}msgid \"{id}\"\nmsgstr \"{text}\"");

        Assert.Contains($"fr.po:4: {problem}", Assert.Single(catalog.Problems), StringComparison.Ordinal);
        Assert.Equal((id, "Enregistrer"), (catalog.Choose("fr").Text(id), catalog.Choose("fr").Text("Save")));
    }

    [Theory]
    [InlineData("nplurals=INTEGER; plural=EXPRESSION;")]
    [InlineData("nplurals=2; plural=n;")]
    [InlineData("nplurals=2; plural=(n > 1;")]
    [InlineData("nplurals=2; plural=n ? 1;")]
    public void A_malformed_plural_rule_is_refused(string header) => Assert.Null(PluralRule.Parse(header));

    [Fact]
    [Trait("Tier", "full")]
    public void A_file_that_is_cut_or_lacks_any_character_throws_nothing() => Assert.All(
        Enumerable.Range(0, Polish.Length).SelectMany(static at => (string[])[Polish[..at], Polish.Remove(at, 1)]),
        static text =>
        {
            var entries = Translation.Read(
                PoFile.Parse(Encoding.UTF8.GetBytes(text)), static problem => Assert.InRange(problem.Line, 1, 30));
            Assert.NotEmpty(new Language("pl", entries).Plural(5, "{count} device", "{count} devices"));
        });

    [Theory]
    [InlineData("(")]
    [InlineData("!")]
    [InlineData("n?0:")]
    [InlineData("9")]
    public void A_huge_plural_rule_is_refused(string piece) =>
        Assert.Null(PluralRule.Parse($"nplurals=2; plural={string.Concat(Enumerable.Repeat(piece, 50_000))}1;"));

    [Fact]
    [Trait("Tier", "full")]
    public void A_randomly_damaged_file_yields_only_visible_single_lines_that_keep_their_values()
    {
        const string Whole = Polish + "\nmsgid \"1,234.5\"\nmsgstr \"1 234,5\"\n"
            + "msgid \"There is no folder {name}.\"\nmsgstr \"Brak {name}.\"";
        string[] pieces = ["", "\"", "\\", "\\n", "\\a", "\n", "\0", "\u2028", "{", "}", "{name}", "#", "/0", "-", "9"];
        Assert.All(Enumerable.Range(1, 3000), seed =>
        {
            var (random, text) = (new Random(seed), Whole);
            for (var edits = random.Next(1, 4); edits > 0; edits--)
            {
                var at = random.Next(text.Length - 2);
                text = text.Remove(at, random.Next(3)).Insert(at, pieces[random.Next(pieces.Length)]);
            }

            var entries = Translation.Read(
                PoFile.Parse(Encoding.UTF8.GetBytes(text)), static problem => Assert.InRange(problem.Line, 1, 40));

            var language = new Language("pl", entries);
            Assert.All(entries.SelectMany(static x => x.Forms), static x => Assert.Matches(@"^[^\p{Cc}\p{Zl}]+\z", x));
            Assert.NotEmpty(language.Plural(random.NextInt64(), "{count} device", "{count} devices"));
            Assert.Equal("1234567", string.Concat(language.Number(1_234_567).Where(char.IsAsciiDigit)));
            Assert.Contains("[{x}]", language.Text("There is no folder {name}.", "[{x}]"), StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_file_full_of_wrong_entries_does_not_flood_the_log()
    {
        var wrong = Enumerable.Range(0, 10_000).Select(static n => $"msgid \"{n} {{name}}\"\nmsgstr \"%s\"\n");

        var catalog = Add(
            "fr.po", $"msgid \"a\"\nmsgstr \"{{{new string('x', 9999)}}}\"\n{string.Concat(wrong)}{Valid}");

        Assert.InRange(catalog.Problems.Sum(static problem => problem.Length), 1, 9000);
        Assert.Contains("9981 more", catalog.Problems[^1], StringComparison.Ordinal);
        Assert.Equal("Enregistrer", catalog.Choose("fr").Text("Save"));
    }

    [Theory]
    [InlineData("zh_Hans", "zh_Hant", "zh-TW", "zh-Hant")]
    [InlineData("zh", "zh_TW", "zh-HK", "zh-TW")]
    [InlineData("zh_CN", "zh_TW", "zh-Hant-HK", "zh-TW")]
    [InlineData("zh_HK", "zh_Hans", "zh-CN", "zh-Hans")]
    [InlineData("nn", "nb_NO", "no", "nb-NO")]
    public void A_browser_finds_its_language_under_another_tag(string one, string other, string wanted, string found)
    {
        _ = Add($"{one}.po", Valid);

        Assert.Equal(found, Add($"{other}.po", Valid).Choose(wanted).Tag);
    }

    [Fact]
    public void A_very_long_value_in_a_message_is_copied_only_a_few_times()
    {
        var german = new LanguageCatalog("de").Choose();
        var value = string.Concat(Enumerable.Repeat("Try again. ", 18)) + new string('\n', 100_000);
        var before = GC.GetAllocatedBytesForCurrentThread();

        var text = german.Message($"There is no folder {value}.");

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 40 * value.Length);
        Assert.Equal($"Der Ordner {value} existiert nicht.", text);
    }

    [Fact]
    public void A_hosts_file_replaces_single_texts_and_a_region_falls_back_to_its_language()
    {
        _ = Add("de_DE.po", "msgid \"Save\"\nmsgstr \"Sichern\"");
        _ = Add("de_CH.po", "msgid \"Size\"\nmsgstr \"Grösse\"");
        _ = Add("pt-br.po", Valid);
        var catalog = Add("french.po", Valid);

        Assert.Equal(
            ["Sichern Größe", "Sichern Grösse"],
            ((string[])["de-AT", "DE-ch"]).Select(catalog.Find).Select(x => $"{x!.Text("Save")} {x.Text("Size")}"));
        Assert.Equal("pt-BR", catalog.Choose(null, "*", "ja", "pt", "de").Tag);
        Assert.Contains("french.po: Name the file", Assert.Single(catalog.Problems), StringComparison.Ordinal);
        Assert.Equal(2, new LanguageCatalog("fr", Path.Combine(_folder.FullName, "missing")).Problems.Count);
    }

    [Theory]
    [InlineData("There is no folder Save.", "Der Ordner Save existiert nicht.")]
    [InlineData("There is no folder Dr. {name}.", "Der Ordner Dr. {name} existiert nicht.")]
    [InlineData("There is no rule 7. Try again.", "Die Regel 7 existiert nicht. Versuchen Sie es erneut.")]
    [InlineData("There is no folder [a] {0} }{.", "Der Ordner [a] {0} }{ existiert nicht.")]
    [InlineData("There is no folder 1. Flag.", "Der Ordner 1. Flag existiert nicht.")]
    [InlineData("It is called 1. Save", "It is called 1. Save")]
    [InlineData("Use at least two special characters.", "Use at least two special characters.")]
    [InlineData("The file is empty.", "Die Datei ist leer.")]
    [InlineData("It is new. Try again.", "It is new. Versuchen Sie es erneut.")]
    public void A_finished_message_is_translated_and_keeps_its_values(string english, string german) =>
        Assert.Equal(german, new LanguageCatalog("de").Choose().Message(english));

    [Fact]
    public void A_translation_adds_no_header_line_and_the_mail_names_the_provider()
    {
        var catalog = Add("fr.po", "msgid \"Save\"\nmsgstr \"Été\\r\\nBcc: eve@far.test\"");
        var (mail, french) = (new SystemMail(catalog, new("Müller, Söhne", "https://web.test")), catalog.Choose("fr"));

        var written = mail.Write(french, "p@a.test", "ann@a.test", french.Text("Save"), ["é"], new(1), default);

        using var stream = new MemoryStream(written.Octets);
        using var message = MimeKit.MimeMessage.Load(stream, TestContext.Current.CancellationToken);
        Assert.True(Ascii.IsValid(written.Octets));
        Assert.Equal(("Été Bcc: eve@far.test", 0), (message.Subject, message.Bcc.Count));
        Assert.Equal("Müller, Söhne", Assert.Single(message.From).Name);
        Assert.Equal(
            "é\n\n-- \nMüller, Söhne\nWebmail: https://web.test\n", message.TextBody!.ReplaceLineEndings("\n"));
    }

    [Theory]
    [InlineData("5.1.1", "Diese Adresse existiert nicht.")]
    [InlineData("5.1.10", "oder ihre Domain")]
    [InlineData("4.2.2", "Das Postfach des Empfängers ist voll.")]
    public void A_translated_bounce_explains_the_reply_that_it_quotes(string status, string meaning)
    {
        var text = ReportText.Write(
            new LanguageCatalog("de").Choose(), new("mx.a.test", "1", "ann@a.test", default, default, true),
            [new("bob@far.test", ReportedAction.Failed, new(550, status, "Try again."), default)], "Save");

        Assert.Contains(meaning, text, StringComparison.Ordinal);
        Assert.Contains($"550 {status} Try again.", text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_built_in_German_has_no_fault_and_no_empty_entry() => Assert.Equal(
        LanguageCatalog.German.Entries.Count - 1,
        Translation.Read(LanguageCatalog.German, static problem => Assert.Fail($"{problem}")).Count);

    [Fact]
    public async Task The_template_can_be_translated_and_the_check_names_a_broken_line()
    {
        var (template, path) = (await RunAsync(0, "template"), Path.Combine(_folder.FullName, "fr.po"));
        var text = template.Replace("msgid \"Save\"\nmsgstr \"\"\n", Valid, StringComparison.Ordinal);

        Assert.Equal("Enregistrer", Add("fr.po", text).Choose("fr").Text("Save"));
        Assert.StartsWith("1 of ", await RunAsync(0, "check", path), StringComparison.Ordinal);
        _ = Add("fr.po", $"\nmsgstr\n{text}");
        Assert.StartsWith($"{path}:2: ", await RunAsync(1, "check", path), StringComparison.Ordinal);

        static async Task<string> RunAsync(int exitCode, params string[] arguments)
        {
            await using var output = new StringWriter();
            var command = LanguageCommands.Make(new(TextReader.Null, output, output, isInteractive: false));
            Assert.Equal(
                exitCode, await command.Parse(arguments).InvokeAsync(null, TestContext.Current.CancellationToken));
            return output.ToString();
        }
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private LanguageCatalog Add(string name, string text, Encoding? encoding = null)
    {
        File.WriteAllBytes(Path.Combine(_folder.FullName, name), (encoding ?? Encoding.UTF8).GetBytes(text));
        return new(folder: _folder.FullName);
    }
}
