using System.Buffers;
using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>Shows what scripts would do with a message. It delivers, sends and records nothing.</summary>
internal sealed class SieveTester(
    SieveOperations operations, ISieveDeliveryStore store, ScriptRunner runner, FolderTargets folders,
    ISieveContent content)
{
    public const int MessageBytesMax = 16 * 1024 * 1024;

    public async Task<Outcome<SieveTestView>> TestAsync(
        Caller caller, SieveScope scope, SieveTestRequest request, CancellationToken cancellationToken)
    {
        var owner = await operations.FindOwnerAsync(caller, scope, changes: false, cancellationToken);
        if (owner.IsRefused)
        {
            return owner.Refusal;
        }

        var bytes = request.Message.Length <= MessageBytesMax ? AsReceived(request.Message) : default;
        var message = FilteredMessage.Of(new(default, (uint)bytes.Length, (uint)bytes.Length), bytes, "", content);
        if (message.Header.Fields is not [{ Name.Length: > 0 }, ..])
        {
            return Refusal.Invalid(
                "The message", "Use a message of at most 16 MiB that starts with its header, as an .eml file does.");
        }

        var scripts = await CompileAsync(caller, owner.Value, request);
        if (scripts.IsRefused)
        {
            return scripts.Refusal;
        }

        var (user, header) = (owner.Value.User, message.Header);
        var to = request.To ?? user?.Address ?? AddressIn(header, "To") ?? "";
        message = message with
        {
            Sender = request.From ?? AddressIn(header, "Return-Path") ?? AddressIn(header, "From") ?? "",
        };
        var mailbox = new FilteredMailbox(
            user?.Id.Mailbox ?? default, owner.Value.Tenant ?? default, user?.Address ?? to, scripts.Value);
        var result = (await runner.RunAsync(mailbox, message, to, RunEffort.Complete))!;
        List<SieveActionView> actions = [];
        foreach (var action in result.Actions)
        {
            actions.Add(await DescribeAsync(action, mailbox, message, to));
        }

        return new SieveTestView(
            [.. scripts.Value.Select(static script => script.Name)], actions, result.Error?.ToString());
    }

    /// <summary>Drops a byte order mark and the first line of an mbox, and ends all lines in CRLF.</summary>
    private static ReadOnlyMemory<byte> AsReceived(ReadOnlySpan<byte> file)
    {
        file = HeaderSection.WithoutByteOrderMark(file);
        file = file.StartsWith("From "u8) ? file[(file.IndexOf((byte)'\n') + 1)..] : file;
        var (message, isAfterCr) = (new ArrayBufferWriter<byte>(), false);
        LineEnds.Write(message, file, ref isAfterCr);
        message.Write(file.EndsWith("\n"u8) ? [] : "\r\n"u8);
        return message.WrittenMemory;
    }

    private static string? AddressIn(SieveHeader header, string name) =>
        header.Fields.FirstOrDefault(field => field.Is(name))?.Written is not { } value ? null
        : value == "<>" ? ""
        : AddressField.Parse(value).FirstOrDefault(static address => address.Host is { Length: > 0 }) is
            { Mailbox: { } local, Host: { } host } ? RawText.ToText($"{local}@{host}") : null;

    private static string Edits(SieveHeader? edited, SieveHeader original) => edited is null ? "" : string.Join(
        "; ",
        edited.Fields.Except(original.Fields).Where(static field => !field.IsOfDelivery)
            .Select(static field => $"adds {field.Name}: {RawText.ToLine(field.Decoded)}")
            .Concat(original.Fields.Except(edited.Fields).Select(static field => $"deletes {field.Name}")));

    private static string Join(params string?[] notes) =>
        string.Join("; ", notes.Where(static note => !string.IsNullOrEmpty(note)));

    private static string Line(string text) => UntrustedText.OneLine(text.ReplaceLineEndings(" ")).Trim();

    /// <summary>
    /// Without a named script, the active scripts of the levels above run too, if the caller may read them.
    /// </summary>
    private async Task<Outcome<SieveScript[]>> CompileAsync(Caller caller, ScriptOwner owner, SieveTestRequest request)
    {
        List<(SieveLevel Level, StoredScript? Script)> stored = [];
        if (request.Content is { } text)
        {
            stored.Add((owner.Id.Level, new(request.Script ?? "script", false, Encoding.UTF8.GetBytes(text), default)));
        }
        else if (request.Script is { } name)
        {
            if (await store.FindAsync(owner.Id, SieveScript.IsName(name) ? name : "") is not { } named)
            {
                return Refusal.NotFound("script", name);
            }

            stored.Add((owner.Id.Level, named));
        }
        else
        {
            SieveOwner[] levels =
            [
                caller.May(Permission.ReadHost) ? SieveOwner.Host : owner.Id,
                caller.May(Permission.ReadTenant) && owner.Tenant is { } tenant ? SieveOwner.Of(tenant) : owner.Id,
                owner.Id,
            ];
            foreach (var each in levels.Distinct().OrderBy(static each => each.Level))
            {
                stored.Add((each.Level, await store.FindAsync(each, null)));
            }
        }

        List<SieveScript> scripts = [];
        foreach (var (level, script) in stored.Where(static each => each.Script is not null))
        {
            if (SieveScript.Compile(script!.Name, level, script.Content, out var error) is not { } compiled)
            {
                return Refusal.Invalid("The script", error!.ToString());
            }

            scripts.Add(compiled);
        }

        return scripts.ToArray();
    }

    private async ValueTask<SieveActionView> DescribeAsync(
        SieveAction action, FilteredMailbox mailbox, FilteredMessage message, string to)
    {
        switch (action)
        {
            case SieveAction.Store copy:
                var target = mailbox.Id == default
                    ? new(default, copy.Folder) : await folders.FindAsync(mailbox.Id, copy, false, mayCreate: false);
                return new(copy.IsKeep ? "keep" : "fileinto", target.Name, Join(
                    target.Problem, target.IsMissing ? "creates the folder" : null,
                    copy.Flags.IsEmpty ? null : $"flags {string.Join(' ', copy.Flags)}",
                    Edits(copy.Header, message.Header)));
            case SieveAction.Redirect redirect:
                return new("redirect", redirect.Address, Edits(redirect.Header, message.Header));
            case SieveAction.Reject reject:
                return new(reject.IsExtended ? "ereject" : "reject", Line(reject.Reason), "");
            case SieveAction.Vacation vacation:
                var hindrance = AutomaticReply.HindranceOf(
                    message.Beginning.Span, message.Sender, [to, mailbox.Address, .. vacation.Addresses]);
                return new("vacation", message.Sender, hindrance == ReplyHindrance.None
                    ? Line(vacation.Subject ?? "") : $"not sent: {OutgoingActions.Describe(hindrance)}");
            case SieveAction.Notify notify:
                return new(
                    "notify", string.Join(", ", notify.Target.To.Concat(notify.Target.Cc)), Line(notify.Message ?? ""));
            default:
                return new("discard", "", "");
        }
    }
}
