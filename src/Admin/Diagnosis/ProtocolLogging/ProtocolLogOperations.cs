using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

/// <summary>
/// Records the SMTP, POP3 and IMAP sessions of one user or client on all nodes, for a limited time. The lines show
/// folder names and correspondents, so only an administrator of the host can start or read a log.
/// </summary>
internal sealed class ProtocolLogOperations(
    CallerDirectory lookup, ProtocolLogNodes nodes, AuditLog auditLog, TimeProvider time)
{
    private const int RunningMax = 10;
    private const int IdLength = 8;

    private static readonly TimeSpan DefaultDuration = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan DurationMax = TimeSpan.FromHours(24);

    /// <summary>A node that began to record later than this has missed the start.</summary>
    private static readonly TimeSpan StartDelayMax = TimeSpan.FromSeconds(10);

    public async Task<Outcome<ProtocolLogView>> StartAsync(
        Caller caller, NewProtocolLog wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var described = await DescribeAsync(caller, wanted, cancellationToken);
        if (described.IsRefused)
        {
            return described.Refusal;
        }

        var state = await nodes.AskAsync(new(), cancellationToken);
        if (state.Orders.Count(IsRunning) >= RunningMax)
        {
            return Refusal.Full("Too many protocol logs", $"{RunningMax} logs are running. Stop one first.");
        }

        // The entry comes first, so that nothing is recorded without one.
        var order = described.Value;
        await AuditAsync(caller, "protocol-log.start", order, cancellationToken);
        state = await nodes.AskAsync(new(order), cancellationToken);
        WarnOfSilence(caller, state, "They do not record yet");
        return View(order);
    }

    public async Task<Outcome<ProtocolLogsView>> ListAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var state = await nodes.AskAsync(new(), cancellationToken);
        WarnOfSilence(caller, state, "They may have further logs");
        return new ProtocolLogsView([.. state.Orders.Select(View)]);
    }

    /// <param name="after">The cursor from the previous response, or null to read from the start.</param>
    public async Task<Outcome<ProtocolLinesView>> ReadAsync(
        Caller caller, string id, string? after, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeHost) ?? CheckId(id)) is { } refusal)
        {
            return refusal;
        }

        if (ProtocolCursor.Parse(after ?? "") is not { } cursor)
        {
            return Refusal.Invalid("\"after\"", "Use the value of \"next\" from the previous response.");
        }

        var state = await nodes.AskAsync(new(Read: id, After: cursor.ToString()), cancellationToken);
        if (state.Find(id) is not { } order)
        {
            return NotFound(id);
        }

        // Only an earlier response reveals a valid cursor, so each reader is audited once.
        var isFirstRead = state.Parts.All(each => cursor.Find(each.Part.Instance) is null);
        if (isFirstRead)
        {
            await AuditAsync(caller, "protocol-log.read", order, cancellationToken);
        }

        foreach (var (node, part) in state.Parts)
        {
            if (cursor.Find(part.Instance) is null && part.Since - order.Started > StartDelayMax)
            {
                caller.Warn($"Node {node} has recorded only since {TimeText.Write(part.Since)} UTC.");
            }

            cursor.Advance(part.Instance, part.Page.Next);
        }

        var pages = state.Parts.Select(static each => each.Part.Page).ToList();
        var lines = pages.SelectMany(static page => page.Lines).OrderBy(static line => line.Time)
            .Select(static line => new ProtocolLineView(line.Time, line.Session, line.Kind, line.Text));
        return new ProtocolLinesView(
            View(order), [.. lines], cursor.ToString(), pages.Exists(static page => page.HasMore),
            pages.Sum(static page => page.Dropped), state.SilentNodes);
    }

    /// <summary>Ends the recording. The lines can still be read. A log that has ended is not an error.</summary>
    public async Task<Outcome<ProtocolLogView>> StopAsync(Caller caller, string id, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeHost) ?? CheckId(id)) is { } refusal)
        {
            return refusal;
        }

        var state = await nodes.AskAsync(new(), cancellationToken);
        if (state.Find(id) is not { } order)
        {
            return NotFound(id);
        }

        if (IsRunning(order))
        {
            order = order with { Ends = time.GetUtcNow() };
            await AuditAsync(caller, "protocol-log.stop", order, cancellationToken);
            state = await nodes.AskAsync(new(order), cancellationToken);
        }

        WarnOfSilence(caller, state, "They may still record");
        return View(order);
    }

    private static Refusal NotFound(string id) => Refusal.NotFound("protocol log", id);

    private static Refusal? CheckId(string id) => id.Length == IdLength && id.All(char.IsAsciiHexDigit)
        ? null
        : Refusal.Invalid("The id", "Use an id from the list of protocol logs.");

    private static void WarnOfSilence(Caller caller, ProtocolLogState state, string consequence)
    {
        if (state.SilentNodes.Count > 0)
        {
            var names = string.Join(", ", state.SilentNodes);
            caller.Warn($"These nodes did not answer, or run an older version: {names}. {consequence}.");
        }
    }

    /// <summary>IPAddress.TryParse also accepts "10.1", and reads "010.0.0.1" as octal.</summary>
    private static string? NormalizeClient(string text)
    {
        if (!IPAddress.TryParse(text, out var address)
            || (address.AddressFamily == AddressFamily.InterNetwork && address.ToString() != text))
        {
            return null;
        }

        return (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();
    }

    private async Task<Outcome<ProtocolLogOrder>> DescribeAsync(
        Caller caller, NewProtocolLog wanted, CancellationToken cancellationToken)
    {
        var duration = DefaultDuration;
        var isDuration = wanted.For is null || Quantity.TryParseDuration(wanted.For, out duration);
        if (!isDuration || duration <= TimeSpan.Zero || duration > DurationMax)
        {
            return Refusal.Invalid("The duration", "Use a time of up to 24 hours, such as 30m or 2h.");
        }

        var now = time.GetUtcNow();
        var ends = now + duration;
        var id = RandomNumberGenerator.GetHexString(IdLength, lowercase: true);
        switch (wanted)
        {
            case { User: { } address, Client: null }:
                return await lookup.User(caller, Permission.ChangeHost, address, cancellationToken).SelectAsync(
                    user => new ProtocolLogOrder(id, user.Address, user.Id.Value, user.Tenant.Value, now, ends));
            case { User: null, Client: { } text } when NormalizeClient(text.Trim()) is { } client:
                return new ProtocolLogOrder(id, client, null, null, now, ends);
            case { User: null, Client: not null }:
                return Refusal.Invalid("The client", "Use one IP address, such as 192.0.2.7 or 2001:db8::7.");
            default:
                return Refusal.Invalid("The request", "Name either a user or a client.");
        }
    }

    private async Task AuditAsync(Caller caller, string action, ProtocolLogOrder order, CancellationToken cancel)
    {
        TenantId? tenant = order.Tenant is { } id ? new(id) : null;
        using var audit = caller.Audit(action, tenant, order.Subject)
            .Set("log", null, order.Id).Set("ends", null, TimeText.Write(order.Ends));
        await auditLog.RecordAsync(audit, cancel);
    }

    private bool IsRunning(ProtocolLogOrder order) => order.Ends > time.GetUtcNow();

    private ProtocolLogView View(ProtocolLogOrder order)
    {
        var isUser = order.Account is not null;
        var user = isUser ? order.Subject : null;
        var client = isUser ? null : order.Subject;
        return new(order.Id, user, client, order.Started, order.Ends, IsRunning(order));
    }
}
