using System.ComponentModel;
using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

public sealed record ReplyView(
    [property: Description("Plain text; in an answer empty: the user has no automatic reply")] string Text,
    [property: Description("Null: \"Automatic reply\" and the subject of what is answered")] string? Subject = null,
    [property: Description("Not before; null: at once")] DateTimeOffset? From = null,
    [property: Description("Not from then on; null: until it is removed")] DateTimeOffset? Until = null);

/// <summary>What mail of users who are away is answered with (RFC 3834).</summary>
internal static class ReplyEndpoints
{
    /// <summary>A reply fits into the 64 KiB of a body's head even when each octet is encoded as three.</summary>
    public const int TextOctetsMax = 16 * 1024;

    /// <summary>What fits into one line of a header, RFC 5322 §2.1.1, when it is encoded.</summary>
    public const int SubjectLengthMax = 200;

    private const string Tag = "Users";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/users/{address}/reply", FindAsync).WithTags(Tag).WithName("getReply")
            .WithSummary("The automatic reply of a user").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPut("/users/{address}/reply", SetAsync).WithTags(Tag).WithName("setReply")
            .WithSummary("Has mail for a user answered")
            .WithDescription(
                "Each sender gets it once in 7 days, and again after a change; lists, programs and junk get none.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapDelete("/users/{address}/reply", RemoveAsync).WithTags(Tag).WithName("removeReply")
            .WithSummary("Ends the automatic reply of a user").ProducesProblem(StatusCodes.Status404NotFound);
    }

    private static async Task<Results<Ok<ReplyView>, ProblemHttpResult>> FindAsync(
        string address, IDirectoryStore directory, IAutoReplyStore replies, CancellationToken cancellationToken)
    {
        if (await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("user", address);
        }

        return TypedResults.Ok(await replies.FindAsync(account.Id.Mailbox, cancellationToken) is { } reply
            ? new ReplyView(reply.Text, reply.Subject.Length == 0 ? null : reply.Subject, reply.From, reply.Until)
            : new ReplyView(""));
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> SetAsync(
        string address, ReplyView reply, IDirectoryStore directory, IAutoReplyStore replies, AutoResponder responder,
        CancellationToken cancellationToken)
    {
        var wanted = new AutoReply(reply.Subject?.Trim() ?? "", reply.Text, reply.From, reply.Until);
        return FaultOf(reply) is { } fault
            ? fault : await ChangeAsync(address, wanted, directory, replies, responder, cancellationToken);
    }

    private static Task<Results<NoContent, ProblemHttpResult>> RemoveAsync(
        string address, IDirectoryStore directory, IAutoReplyStore replies, AutoResponder responder,
        CancellationToken cancellationToken) =>
        ChangeAsync(address, null, directory, replies, responder, cancellationToken);

    private static async Task<Results<NoContent, ProblemHttpResult>> ChangeAsync(
        string address, AutoReply? reply, IDirectoryStore directory, IAutoReplyStore replies, AutoResponder responder,
        CancellationToken cancellationToken)
    {
        if (await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is not { } account
            || !await replies.SetAsync(account.Id.Mailbox, reply, cancellationToken))
        {
            return AdminProblem.NotFound("user", address);
        }

        responder.Changed();
        return TypedResults.NoContent();
    }

    private static ProblemHttpResult? FaultOf(ReplyView reply)
    {
        if (string.IsNullOrWhiteSpace(reply.Text) || Encoding.UTF8.GetByteCount(reply.Text) > TextOctetsMax
            || reply.Text.Any(static character => char.IsControl(character) && character is not ('\r' or '\n' or '\t')))
        {
            return AdminProblem.Invalid(
                "The text", $"1 to {TextOctetsMax} octets of UTF-8, no control characters but tabs and line ends");
        }

        if (reply.Subject is { } subject && (subject.Length > SubjectLengthMax || subject.Any(char.IsControl)))
        {
            return AdminProblem.Invalid(
                "The subject", $"at most {SubjectLengthMax} characters, no control characters");
        }

        return reply.Until <= reply.From ? AdminProblem.Invalid("The end", "it is behind the beginning") : null;
    }
}
