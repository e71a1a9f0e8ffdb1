using MailCluster.Actors.Sieve;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Admin.Accounts.AutoReplies;

/// <summary>A "vacation" command that answers a user's mail, or will.</summary>
/// <param name="Script">Null for a script of the tenant or the host, which the user may not read.</param>
/// <param name="Text">Null for such a script too.</param>
internal sealed record ScriptReply(Reach Reach, string? Script, string? Text)
{
    public const string On = "on";
    public const string ForSomeMessages = "some";
    public const string Scheduled = "scheduled";

    public string State => Reach switch
    {
        Reach.Later => Scheduled,
        Reach.Sometimes => ForSomeMessages,
        _ => On,
    };
}

/// <summary>Finds the automatic replies that Sieve scripts send, such as the Out of Office of Roundcube.</summary>
internal sealed class ScriptReplies(ScriptRunner runner, TimeProvider time)
{
    /// <summary>Each included script can cost a round trip.</summary>
    private const int IncludesMax = 32;

    /// <summary>Returns the reply that reaches the most senders, or null if no script sends one.</summary>
    public async Task<ScriptReply?> FindAsync(MailboxId id)
    {
        if (await runner.FindAsync(id) is not { } mailbox)
        {
            return null;
        }

        List<ScriptReply> found = [];
        HashSet<SieveNeed.Script> included = [];
        Queue<Visit> waiting = new(mailbox.Scripts.Select(static one => new Visit(one, one.Level, Reach.Always)));
        while (waiting.TryDequeue(out var visit))
        {
            foreach (var (command, _, within) in ReachedCommands.Of(visit.Script, time.GetLocalNow()))
            {
                var reach = ReachedCommands.Both(visit.Reach, within);

                // A condition in the script of a tenant or the host usually selects other users' mail.
                if (visit.From != SieveLevel.User && reach < Reach.Now)
                {
                    continue;
                }

                if (command.Name == "vacation")
                {
                    found.Add(Describe(visit.Script, command.Arguments[0].First.Text, reach));
                }
                else if (command.Name == "include" && included.Count < IncludesMax)
                {
                    var name = RawText.ToText(command.Arguments[0].First.Text);
                    var need = new SieveNeed.Script(name, command.Tag("location")?.Name == "global", visit.From);
                    if (included.Add(need) && await runner.FindIncludedAsync(mailbox, need, mailbox.Share) is { } next)
                    {
                        waiting.Enqueue(new(next, visit.From, reach));
                    }
                }
            }
        }

        return found.MaxBy(static reply => reply.Reach);
    }

    private static ScriptReply Describe(SieveScript script, string rawText, Reach reach) =>
        script.Level == SieveLevel.User ? new(reach, script.Name, RawText.ToText(rawText)) : new(reach, null, null);

    /// <param name="From">The level of the active script that has led to this one.</param>
    private sealed record Visit(SieveScript Script, SieveLevel From, Reach Reach);
}
