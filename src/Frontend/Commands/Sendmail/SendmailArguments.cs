using MailCluster.Admin.Commands;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Commands.Sendmail;

internal enum SendmailMode
{
    Submit,
    Smtp,
    List,
    Deliver,
    Nothing,
}

/// <summary>The traditional command line of sendmail, whose options can be joined and take attached values.</summary>
internal sealed class SendmailArguments
{
    private const string WithValue = "fFrBNRVXLhOAo";
    private const string IgnoredFlags = "vnmUG";

    public SendmailMode Mode { get; private set; }

    /// <summary>-t: adds the recipients in To, Cc and Bcc.</summary>
    public bool ReadsRecipients { get; private set; }

    /// <summary>-i or -oi: a line with only a dot does not end the message.</summary>
    public bool IgnoresDot { get; private set; }

    public string? Sender { get; private set; }

    public string? FullName { get; private set; }

    /// <summary>The time after -q. Without it, the queue is delivered once.</summary>
    public TimeSpan? Interval { get; private set; }

    public List<string> Recipients { get; } = [];

    /// <exception cref="CommandException">An option is unknown or has no value.</exception>
    public static SendmailArguments Parse(IEnumerable<string> words)
    {
        var parsed = new SendmailArguments();
        var rest = new Queue<string>(words);
        while (rest.TryDequeue(out var word) && word != "--")
        {
            if (word is ['-', _, ..])
            {
                parsed.Take(word[1..], rest);
            }
            else
            {
                parsed.Recipients.Add(word);
            }
        }

        parsed.Recipients.AddRange(rest);
        return parsed.Mode == SendmailMode.Submit || parsed.Recipients.Count == 0 ? parsed
            : throw Wrong("Recipients cannot be combined with -b or -q.");
    }

    private static CommandException Wrong(string text) => new(ExitCode.Usage, text);

    private void Take(string letters, Queue<string> rest)
    {
        var (letter, value) = (letters[0], letters[1..]);
        if (WithValue.Contains(letter))
        {
            value = value.Length > 0 ? value : rest.TryDequeue(out var next) ? next
                : throw Wrong($"-{letter} needs a value.");
            Sender = letter is 'f' or 'r' ? value : Sender;
            FullName = letter == 'F' ? value : FullName;
            IgnoresDot |= (letter, value) is ('o', "i" or "itrue");
        }
        else if (letter == 'b')
        {
            Mode = value switch
            {
                "m" => SendmailMode.Submit,
                "s" => SendmailMode.Smtp,
                "p" => SendmailMode.List,
                "i" => SendmailMode.Nothing,
                _ => throw Wrong($"-b{value} is not supported. The modes are -bm, -bs, -bp and -bi."),
            };
        }
        else if (letter == 'q')
        {
            Mode = SendmailMode.Deliver;
            Interval = value.Length == 0 ? null
                : Quantity.TryParseDuration(value, out var time) && time.TotalSeconds is >= 1 and <= 86_400 ? time
                : throw Wrong($"-q{value}: Give an interval from 1s to 1d, such as -q1m.");
        }
        else if (letter is 't' or 'i' || IgnoredFlags.Contains(letter))
        {
            ReadsRecipients |= letter == 't';
            IgnoresDot |= letter == 'i';
            if (value.Length > 0)
            {
                Take(value, rest);
            }
        }
        else if (letter != 'e')
        {
            throw Wrong($"-{letter} is not supported. Try --help.");
        }
    }
}
