using System.Text.Json;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Admin.Mailboxes.ObjectStorage;

/// <param name="After">The "next" of the previous step, or null for the first step.</param>
/// <param name="Resumes">The first step returns the sum of an interrupted run, if there is one.</param>
internal readonly record struct WalkPosition(string? After, bool Resumes);

/// <summary>Saves the sum of the steps of a move or an audit, so that a resumed run reports all findings.</summary>
/// <param name="options">Everything that decides what a step does. A run with other options starts again.</param>
internal sealed class ResumableWalk(SavedWalks store, string command, string options)
{
    /// <summary>Beyond this the position is no longer saved, so a resumed run finds the rest again.</summary>
    private const int FindingsMax = 2000;

    public async Task<StoreStepView> StepAsync(
        WalkPosition position, Func<Task<StoreStepView>> run, CancellationToken cancellationToken)
    {
        var saved = await store.FindAsync(command, options, cancellationToken) is { } json
            ? JsonSerializer.Deserialize(json, BodyJson.Default.StoreStepView) : null;
        if (position is { After: null, Resumes: true } && saved is not null)
        {
            return saved with { Resumed = true };
        }

        var step = await run();
        var sum = position.After is null ? step
            : saved?.Next != position.After ? null
            : step with
            {
                Bodies = saved.Bodies + step.Bodies, Bytes = saved.Bytes + step.Bytes,
                Findings = [.. saved.Findings, .. step.Findings],
            };
        if (step.Next is null)
        {
            await store.RemoveAsync(command, cancellationToken);
        }
        else if (sum is { Findings.Count: <= FindingsMax })
        {
            await store.SaveAsync(
                command, options, JsonSerializer.Serialize(sum, BodyJson.Default.StoreStepView), cancellationToken);
        }

        return step;
    }
}
