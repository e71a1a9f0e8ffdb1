using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>The "sendmail" command, by which cron, PHP and other local programs send mail.</summary>
internal static class SendmailCommand
{
    public const string Name = "sendmail";

    /// <summary>EX_TEMPFAIL: the message was not queued, or the queue was not emptied. A retry may succeed.</summary>
    private const int TryAgain = 75;

    /// <summary>Describes the command for help and manuals. Its options follow other rules than the parser's.</summary>
    public static Command Make()
    {
        var command =
            new Command(Name, "Queues a message from standard input, as the sendmail of other mail servers does")
        {
            new Argument<string[]>("recipients") { Description = "Addresses, or local names such as root" },
            new Option<bool>("-t") { Description = "Adds the recipients in the headers To, Cc and Bcc" },
            new Option<bool>("-i") { Description = "Does not end the message at a line with only a dot" },
            new Option<string>("-f") { Description = "The envelope sender. Default: the user's login name" },
            new Option<string>("-F") { Description = "The sender's full name, if the message has no From header" },
            new Option<bool>("-bs") { Description = "Speaks SMTP on standard input and output" },
            new Option<bool>("-bp") { Description = "Lists the queued messages" },
            new Option<bool>("-q") { Description = "Delivers the queue once, or with -q1m every minute" },
        };
        command.SetExamples("sendmail -t -i", "sendmail -f app@example.test ann@example.test", "sendmail -bp");
        return command;
    }

    public static async Task<int> RunAsync(string[] words, Terminal terminal, TimeProvider time)
    {
        try
        {
            var arguments = SendmailArguments.Parse(words);
            return arguments.Mode == SendmailMode.Nothing ? ExitCode.Done
                : await RunAsync(arguments, SendmailSettings.Load(), terminal, time);
        }
        catch (Exception fault) when (fault is CommandException or IOException or UnauthorizedAccessException)
        {
            await terminal.Error.WriteLineAsync($"{Name}: {fault.Message}");
            return (fault as CommandException)?.Code ?? (fault is IOException ? TryAgain : ExitCode.NotAllowed);
        }
    }

    private static async Task<int> RunAsync(
        SendmailArguments arguments, SendmailSettings settings, Terminal terminal, TimeProvider time)
    {
        var queue = new LocalQueue(Path.GetFullPath(settings.Queue));
        await using var stream = new BufferedStream(Console.OpenStandardInput());
        var input = new LocalInput(stream, settings.MaxMessageSize);
        var runner = new QueueRunner(queue, settings, terminal.Error, time);
        switch (arguments)
        {
            case { Mode: SendmailMode.List }:
                List(queue, settings, terminal);
                break;
            case { Mode: SendmailMode.Deliver, Interval: { } interval }:
                queue.Create();
                await runner.WatchAsync(interval, CancellationToken.None);
                break;
            case { Mode: SendmailMode.Deliver }:
                queue.Create();
                return await runner.RunAsync(null, CancellationToken.None) ? ExitCode.Done : TryAgain;
            case { Mode: SendmailMode.Smtp }:
                // The envelope comes from the dialogue alone, even if -t is given.
                new LocalSmtp(input, terminal.Output, settings, (from, to, text) => Submit(from, to, text, new()))
                    .Run();
                break;
            case { ReadsRecipients: false, Recipients: [] }:
                throw new CommandException(ExitCode.Usage,
                    "Name the recipients, or use -t to read them from the message.");
            default:
                Submit(arguments.Sender, arguments.Recipients,
                    input.ReadMessage(!arguments.IgnoresDot, isSmtp: false), arguments);
                break;
        }

        return ExitCode.Done;

        void Submit(string? sender, List<string> recipients, byte[] text, SendmailArguments options)
        {
            var message = LocalMessage.Of(sender, recipients, text, options, settings, time.GetLocalNow());
            var isDeliverable = message.Recipients.Any(LocalAddresses.IsValid);
            try
            {
                // Scripts that use -t seldom check the exit code, so their message is queued for its bounce.
                if (isDeliverable || options.ReadsRecipients)
                {
                    queue.Add(message, time.GetUtcNow());
                }
            }
            catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
            {
                throw new CommandException(TryAgain, $"The message cannot be queued: {fault.Message}");
            }

            if (string.Join(' ', message.Warnings) is [_, ..] warning)
            {
                terminal.Error.WriteLine(isDeliverable ? $"{Name}: {warning}" : throw LocalMessage.Invalid(warning));
            }
        }
    }

    private static void List(LocalQueue queue, SendmailSettings settings, Terminal terminal)
    {
        List<string[]> rows = [];
        foreach (var path in Directory.GetFiles(queue.Incoming).Concat(Directory.GetFiles(queue.Refused))
            .Where(LocalQueue.IsMessage).OrderBy(Path.GetFileName, StringComparer.Ordinal))
        {
            try
            {
                if (LocalQueue.Read(path, settings.MaxMessageSize + QueueRunner.EnvelopeBytesMax) is var (message, _))
                {
                    var replies = queue.RepliesOf(path);
                    rows.AddRange(message.Recipients.Select(one =>
                        (string[])[Path.GetFileName(path), message.Sender, one,
                            replies.GetValueOrDefault(one, "waiting")])
                        .Where(static row => row[^1][0] != '2'));
                }
            }
            catch (IOException fault)
            {
                rows.Add([Path.GetFileName(path), "", "", fault.Message]);
            }
        }

        terminal.Table(["File", "Sender", "Recipient", "Status"], rows, "Mail queue is empty", "File");
    }
}
