using System.CommandLine;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Commands;
using MailCluster.Shared.Translations;

namespace MailCluster.Admin.Accounts.Languages;

/// <summary>The commands "user language", "tenant language" and "language". The last one needs no node.</summary>
internal static class LanguageCommands
{
    private const string Inherit = "inherit";

    private const string TemplateHeader =
        """
        # Keep each {placeholder}. The words between [ and ] become a link.
        # Set Language and Plural-Forms for your language, or let msginit or Poedit do it.
        msgid ""
        msgstr ""
        "Project-Id-Version: MailCluster\n"
        "Language: \n"
        "MIME-Version: 1.0\n"
        "Content-Type: text/plain; charset=UTF-8\n"
        "Content-Transfer-Encoding: 8bit\n"
        "Plural-Forms: nplurals=2; plural=(n != 1);\n"
        """;

    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup(
            "user", static (terminal, target) => Choice(terminal, target, "user", "ann@example.test"));
        commands.AddToGroup("tenant", static (terminal, target) => Choice(terminal, target, "tenant", "acme"));
    }

    public static Command Make(Terminal terminal) =>
        new("language", "Prepares and checks translations") { Template(terminal), Check(terminal) };

    private static Command Choice(Terminal terminal, AdminTarget target, string kind, string example)
    {
        var owner = kind == "user" ? CommandArguments.User() : new("name") { Description = "The tenant's name" };
        var language = new Argument<string?>("language")
        {
            Description = $"A tag such as de, or {Inherit}", Arity = ArgumentArity.ZeroOrOne,
        };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("language", $"Sets or shows a {kind}'s language") { owner, language, json };
        command.SetExamples($"{kind} language {example} de");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = $"{kind}s/{AdminClient.Escape(arguments.GetRequiredValue(owner))}/language";
            if (arguments.GetValue(language) is { } wanted)
            {
                await client.SendAsync(
                    HttpMethod.Put, path, new(wanted == Inherit ? "" : wanted), LanguageJson.Default.NewLanguage,
                    cancellationToken);
            }

            var view = await client.GetAsync(path, LanguageJson.Default.LanguageView, cancellationToken);
            var note = view.Language == view.InEffect ? ""
                : view.Language is "" ? " (inherited)" : $" (there is no file for {view.Language})";
            json.PrintOr(
                arguments, view, LanguageJson.Default.LanguageView,
                () => terminal.Line($"Language: {view.InEffect}{note}"));
        });
    }

    private static Command Template(Terminal terminal)
    {
        var command = new Command("template", "Prints all translatable texts as a PO file");
        command.SetExamples("language template > fr.po");
        command.SetAction(_ => terminal.Line(string.Join("\n\n", Texts().Select(Write).Prepend(TemplateHeader))));
        return command;

        static string Write(PoEntry entry) => string.Join('\n',
        [
            .. entry.Notes,
            .. Placeholders.Of(entry.Id) is [] ? [] : (string[])["#, python-brace-format"],
            $"msgid {Quote(entry.Id)}",
            entry.PluralId is { } many ? $"msgid_plural {Quote(many)}\nmsgstr[0] \"\"\nmsgstr[1] \"\"" : "msgstr \"\"",
        ]);
    }

    private static Command Check(Terminal terminal)
    {
        var file = new Argument<string>("file") { Description = "The PO file" };
        var command = new Command("check", "Lists the faults of a PO file, and counts its translations") { file };
        command.SetExamples("language check fr.po");
        command.SetAction(arguments =>
        {
            var (path, problems) = (arguments.GetRequiredValue(file), new List<string>());
            _ = LanguageCatalog.TagOfFile(path, problems);
            var ids = LanguageCatalog.ReadFile(path, problems).ConvertAll(static text => text.Id);
            var known = Texts().Select(static entry => entry.Id).ToHashSet();
            problems.ForEach(terminal.Error.WriteLine);
            foreach (var id in ids.Except(known))
            {
                terminal.Line($"This version has no text {Quote(Translation.OneLine(id))}.");
            }

            terminal.Line($"{ids.Count(known.Contains)} of {known.Count} texts are translated, without fuzzy ones.");
            return problems is [] ? ExitCode.Done : ExitCode.Refused;
        });
        return command;
    }

    private static IEnumerable<PoEntry> Texts() =>
        LanguageCatalog.German.Entries.Where(static entry => entry.Id.Length > 0);

    private static string Quote(string text) =>
        $"\"{string.Concat(text.Select(static c => c is '"' or '\\' ? $"\\{c}" : $"{c}"))}\"";
}
