using System.Text.Json;
using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Diagnosis.Top;

/// <summary>Lists the users and tenants whose commands have kept the nodes busiest in the last minutes.</summary>
internal sealed class TopOperations(NodeQuestions nodes)
{
    private const int DefaultMinutes = 5;
    private const int DefaultLimit = 10;
    private const int LimitMax = 100;

    /// <param name="by">"time", which is the default, or "commands".</param>
    public async Task<Outcome<TopView>> ListAsync(
        Caller caller, int? minutes, string? by, int? limit, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadHost) ?? Check(minutes, by, limit)) is { } refusal)
        {
            return refusal;
        }

        var question = new TopQuestion(minutes ?? DefaultMinutes, ByCommands: by == "commands");
        var asked = await nodes.AskAsync(
            TopQuestion.Kind, JsonSerializer.Serialize(question, TopJson.Default.TopQuestion), cancellationToken);
        var answers = asked.Answers
            .Select(static answer => JsonSerializer.Deserialize(answer.Text, TopJson.Default.TopAnswer)!).ToList();
        var count = limit ?? DefaultLimit;
        var users = BusyRow.Rank(answers.SelectMany(static answer => answer.Users), question.ByCommands, count);
        var tenants = BusyRow.Rank(answers.SelectMany(static answer => answer.Tenants), question.ByCommands, count);
        return new TopView(question.Minutes, [.. users.Select(View)], [.. tenants.Select(View)], asked.Silent);
    }

    private static Refusal? Check(int? minutes, string? by, int? limit)
    {
        if (minutes is < 1 or > BusyUsers.MinutesMax)
        {
            return Refusal.Invalid("\"minutes\"", $"Use a number from 1 to {BusyUsers.MinutesMax}.");
        }

        if (limit is < 1 or > LimitMax)
        {
            return Refusal.Invalid("\"limit\"", $"Use a number from 1 to {LimitMax}.");
        }

        return by is null or "time" or "commands" ? null : Refusal.Invalid("\"by\"", "Use time or commands.");
    }

    private static TopRowView View(BusyRow row) =>
        new(row.User, row.Tenant, row.Commands, row.Failed, Math.Round(row.Seconds, 3));
}
