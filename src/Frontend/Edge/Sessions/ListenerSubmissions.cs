using System.IO.Pipelines;
using System.Net;
using System.Text;
using MailCluster.Frontend.Options;
using MailCluster.Intake;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Submits each message in an SMTP session of its own, which has no connection.</summary>
internal sealed class ListenerSubmissions(MailEdges edges, EdgeServices services, MailClusterOptions options)
    : ISubmissions
{
    public SmtpSessionOptions? Rules => Binding?.Session;

    private SmtpBinding? Binding => edges.FindSubmission(options.Jmap.SubmissionBinding);

    public async Task<SubmissionResult> SubmitAsync(Submission submission) => Binding is { } binding
        ? await new Dialogue(submission, binding, services).RunAsync()
        : new(new(550, "5.3.2", "This server has no submission listener"));

    private sealed class Dialogue(Submission mail, SmtpBinding binding, EdgeServices services) : ITransactionTurns
    {
        private readonly EffectQueue<SmtpEffect> _effects = new();
        private readonly SmtpSession _session = new(binding.Session, new(EdgeText.Of(mail.Client), null));
        private Func<Task>? _next;

        public IPEndPoint Remote { get; } = new(mail.Client, 0);

        public SourceKey Source => SourceKey.Of(mail.Client.GetAddressBytes());

        private TransactionDriver Driver => field ??= new(this, _session, binding, services, _effects.List, mail);

        public async Task<SubmissionResult> RunAsync()
        {
            try
            {
                _session.StartAs(mail.User, EdgeText.Of(mail.Client), _effects.List);
                var reply = await ReplyAsync();
                if (reply.IsError || (reply = await SendAsync($"MAIL FROM:{mail.From}")).IsError)
                {
                    return new(reply);
                }

                List<(int Index, SmtpReply Reply)> refused = [];
                for (var index = 0; index < mail.Recipients.Count && _session.InTransaction; index++)
                {
                    if ((reply = await SendAsync($"RCPT TO:{mail.Recipients[index]}")).IsError)
                    {
                        refused.Add((index, reply));
                    }
                }

                return refused.Count > 0 ? new(refused[0].Reply) { Refused = refused }
                    : new(await SendAsync(FormattableString.Invariant($"BDAT {mail.Size} LAST")));
            }
            finally
            {
                Driver.Discard();
            }
        }

        public void Ask<TAnswer>(ValueTask<TAnswer> question, Action<TAnswer> then) =>
            _next = async () => then(await question);

        public void AskForCommit<TAnswer>(Func<CancellationToken, ValueTask<TAnswer>> question, Action<TAnswer> then) =>
            Ask(question(CancellationToken.None), then);

        public void Receive(IIncoming octets, Action then) => _next = async () =>
        {
            var reader = PipeReader.Create(mail.Content, new(bufferSize: 64 * 1024, leaveOpen: true));
            for (var isWhole = false; !isWhole;)
            {
                var read = await reader.ReadAsync();
                isWhole = octets.Take(read.Buffer, out var taken);
                if (!isWhole && read.Buffer.IsEmpty)
                {
                    throw new EndOfStreamException("The submitted message is shorter than its size.");
                }

                reader.AdvanceTo(read.Buffer.GetPosition(taken));
                await octets.StoreAsync(isWhole);
            }

            await reader.CompleteAsync();
            then();
        };

        private Task<SmtpReply> SendAsync(string command)
        {
            Driver.Line(Encoding.UTF8.GetBytes(command), services.Time.GetUtcNow());
            return ReplyAsync();
        }

        private async Task<SmtpReply> ReplyAsync()
        {
            SmtpReply? last = null;
            while (_effects.TryTake(out SmtpEffect? effect))
            {
                if (effect is SmtpEffect.Reply reply)
                {
                    last = reply.Value;
                }
                else if (effect is not (SmtpEffect.Hold or SmtpEffect.End))
                {
                    Driver.CarryOut(effect);
                }

                while (_next is { } step)
                {
                    _next = null;
                    await step();
                }
            }

            if (last!.IsError)
            {
                services.Metrics.Refused(last);
            }

            return last;
        }
    }
}
