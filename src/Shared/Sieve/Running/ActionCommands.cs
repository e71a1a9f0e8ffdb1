using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve.Matching;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve.Running;

/// <summary>Runs the commands of one script that take an action or change flags or the header.</summary>
internal sealed class ActionCommands(SieveState state, SieveVariables variables, ActionList actions, string script)
{
    private const long SecondsPerDay = 24 * 60 * 60;
    private const long VacationDaysDefault = 7;
    private const long VacationDaysMax = 365;
    private const int SubjectBytesMax = 900;
    private const int FlagsMax = 128;
    private const string Flagged = "\\Flagged";

    public static SieveAction.Store Keep(IEnumerable<string> flags, SieveHeader? header) =>
        new(FolderName.Inbox, [.. flags.Select(SieveFlags.Normalize)], header) { IsKeep = true };

    public void Run(SieveNode command)
    {
        switch (command.Name)
        {
            case "keep":
                actions.Add(Keep(FlagsOf(command), state.EditedHeader), cancelsKeep: true);
                break;
            case "fileinto":
                actions.Add(FileInto(command), cancelsKeep: !command.Has("copy"));
                break;
            case "redirect":
                var address = SieveArguments.Address(Text(command, 0));
                actions.Add(new SieveAction.Redirect(address, state.EditedHeader), cancelsKeep: !command.Has("copy"));
                break;
            case "discard":
                actions.Add(new SieveAction.Discard(script, command.Line), cancelsKeep: true);
                break;
            case "reject" or "ereject":
                var reason = RawText.ToText(Text(command, 0));
                actions.Add(new SieveAction.Reject(reason, command.Name == "ereject"), cancelsKeep: true);
                break;
            case "vacation":
                actions.Add(Vacation(command), cancelsKeep: false);
                break;
            case "notify":
                actions.Add(Notify(command), cancelsKeep: false);
                break;
            case SieveGrammar.DraftNotify:
                new DraftNotifications(state, variables, actions).Notify(command);
                break;
            case "denotify":
                new DraftNotifications(state, variables, actions).Cancel(command);
                break;
            case "mark" or "unmark":
                state.Flags = ParseFlags(command.Name == "mark"
                    ? [.. state.Flags, Flagged] : [.. state.Flags.Except([Flagged], StringComparer.OrdinalIgnoreCase)]);
                break;
            case "addheader":
                AddField(command);
                break;
            case "deleteheader":
                DeleteFields(command);
                break;
            default:
                ChangeFlags(command);
                break;
        }
    }

    private string Text(SieveNode command, int position) => variables.Expand(command.Arguments[position].First);

    private ImmutableArray<string> ParseFlags(List<string> lists)
    {
        variables.Work.Spend(lists.Sum(static list => (long)list.Length) * TestEvaluator.WorkPerParsedByte);
        return [.. SieveFlags.Parse(lists).Take(FlagsMax)];
    }

    private ImmutableArray<string> FlagsOf(SieveNode command) =>
        command.Tag("flags") is { } flags ? ParseFlags(variables.Expand(flags.Value)) : state.Flags;

    private SieveAction.Store FileInto(SieveNode command) =>
        new(SieveArguments.Folder(Text(command, 0)), [.. FlagsOf(command).Select(SieveFlags.Normalize)],
            state.EditedHeader)
        {
            Creates = command.Has("create"),
            SpecialUse = variables.Expand(command, "specialuse") is { } use ? SieveArguments.SpecialUse(use) : null,
        };

    private SieveAction.Vacation Vacation(SieveNode command)
    {
        var interval = command.Tag("interval");
        var seconds = interval?.Name == "seconds"
            ? Math.Min(interval.Value.Number, VacationDaysMax * SecondsPerDay)
            : Math.Clamp(interval?.Value.Number ?? VacationDaysDefault, 1, VacationDaysMax) * SecondsPerDay;

        // RFC 5230 §4.2: without a handle, the arguments identify the response before their variables are expanded.
        var handle = variables.Expand(command, "handle") is { } given ? SieveState.Hash(given) : SieveState.Hash(
            command.Arguments[0].First.Text, command.Tag("subject")?.Value.First.Text,
            command.Tag("from")?.Value.First.Text, command.Tag("mime")?.Name);
        var addresses = variables.Expand(command.Tag("addresses")?.Value ?? SieveArgument.None);
        return new(RawText.ToText(Text(command, 0)), TimeSpan.FromSeconds(seconds), state.KeyOf(handle))
        {
            Subject = Line(command, "subject"),
            From = From(command),
            Addresses = [.. addresses.Select(SieveAddress.Parse).OfType<string>()],
            IsMime = command.Has("mime"),
        };
    }

    private SieveAction.Notify Notify(SieveNode command) => new(
        SieveArguments.NotifyMethod(Text(command, 0)),
        SieveArguments.Importance(variables.Expand(command, "importance") ?? "2"), Line(command, "message"),
        From(command));

    private string? Line(SieveNode command, string tag) =>
        variables.Expand(command, tag) is { } text ? RawText.ToLine(RawText.Truncate(text, SubjectBytesMax)) : null;

    /// <summary>An invalid sender is ignored, so that the user's own address is used (RFC 5230 §4.3).</summary>
    private string? From(SieveNode command) =>
        variables.Expand(command, "from") is { } from && SieveAddress.Parse(from) is not null
            ? RawText.ToLine(from) : null;

    private void ChangeFlags(SieveNode command)
    {
        var name = command.Arguments[0].IsMissing ? null : command.Arguments[0].First.Text;
        var current = name is null ? state.Flags : ParseFlags([variables.Get(name)]);
        var given = ParseFlags(variables.Expand(command.Arguments[1]));
        var changed = command.Name switch
        {
            "setflag" => given,
            "addflag" => ParseFlags([.. current, .. given]),
            _ => ParseFlags([.. current.Except(given, StringComparer.OrdinalIgnoreCase)]),
        };
        if (name is null)
        {
            state.Flags = changed;
        }
        else
        {
            variables.Set(name, string.Join(' ', changed));
        }
    }

    private void AddField(SieveNode command)
    {
        var name = SieveArguments.FieldName(Text(command, 0));
        var value = RawText.Truncate(Text(command, 1), SieveLimits.VariableBytes);
        if (!IsProtected(name))
        {
            state.Edit(state.Header.Add(name, value, command.Has("last")));
        }
    }

    private void DeleteFields(SieveNode command)
    {
        var name = SieveArguments.FieldName(Text(command, 0));
        var fields = IsProtected(name) ? [] : state.Fields([name], command);
        state.Edit(state.Header.Remove([.. fields.Where(field => !field.IsOfDelivery && (command.Arguments[1].IsMissing
            || command.Matcher!.Matches([field.Decoded], variables, captures: false)))]));
    }

    /// <summary>
    /// Loop detection and the seal of a forwarded message depend on these fields, so edits of them are ignored
    /// (RFC 5293 §6).
    /// </summary>
    private static bool IsProtected(string name) =>
        RawText.Lower(name) is "received" or "auto-submitted" or "delivered-to" or "authentication-results";
}
