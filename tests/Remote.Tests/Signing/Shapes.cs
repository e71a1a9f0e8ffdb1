using System.Text;

namespace MailCluster.Remote.Tests.Signing;

/// <summary>Generates messages in the irregular forms that real programs produce, and worse ones.</summary>
internal static class Shapes
{
    private static readonly string[] Words =
        ["a", "word", " ", "  ", "\t", " \t ", ".", "..", "=", "b=", ";", "\u00E4", "\u00FF", "From x", ":", "\f"];

    /// <param name="isOdd">Set if MimeKit parses the message differently, so its verifier cannot be used.</param>
    public static string Message(Random random, out bool isOdd)
    {
        var lineEnd = random.Next(3) == 0 ? "\n" : "\r\n";
        var text = new StringBuilder();
        string[] names =
            ["From", "from", "To", "TO ", "Subject", "Cc", "Date", "Message-ID", "X-Own", "List-Id", "References"];
        text.Append("From: <alice@example.test>").Append(lineEnd);
        for (var i = random.Next(12); i > 0; i--)
        {
            text.Append(names[random.Next(2, names.Length)]).Append(':');
            AddLine(text, random);
            for (var folds = random.Next(3); folds > 0; folds--)
            {
                text.Append(lineEnd).Append(random.Next(2) == 0 ? ' ' : '\t').Append('x');
                AddLine(text, random);
            }

            text.Append(lineEnd);
        }

        var hasEmptyLine = random.Next(6) != 0;
        text.Append(hasEmptyLine ? lineEnd : "");
        var isBroken = random.Next(5) == 0;
        for (var i = random.Next(10); i > 0; i--)
        {
            AddLine(text, random);
            text.Append(random.Next(8) == 0 ? "\n" : lineEnd);
            text.Append(isBroken ? random.Next(4) switch { 0 => "\r", 1 => "\0", 2 => "\r\r\n", _ => "" } : "");
        }

        if (random.Next(10) == 0)
        {
            text.Append('y', random.Next(990, 70_000));
        }

        text.Insert(text.Length, lineEnd, random.Next(3) == 0 ? random.Next(5) : 0);
        isOdd = !hasEmptyLine || isBroken;
        return text.ToString();
    }

    private static void AddLine(StringBuilder text, Random random)
    {
        for (var i = random.Next(8); i > 0; i--)
        {
            text.Append(Words[random.Next(Words.Length)]);
        }
    }
}
