namespace MailCluster.Testing.Recorded;

/// <summary>Compares a call's result with the one that a release gave. Further lines and fields are allowed.</summary>
public static class ResultComparison
{
    /// <summary>Returns the problems. A break is written as differences.txt would have it.</summary>
    public static IEnumerable<string> FindProblems(
        CallResult recorded, CallResult actual, IEnumerable<AllowedDifference> allowed)
    {
        // The output of a success and that of a failure have nothing in common, so only the status is compared then.
        var isComparable = recorded.Status == actual.Status;
        var before = (isComparable ? recorded : recorded with { Output = [] }).Facts();
        var now = (isComparable ? actual : actual with { Output = [] }).Facts();
        List<string> lost = [.. before.Except(now)];
        List<string> added = [.. now.Except(before)];
        foreach (var difference in allowed)
        {
            if (difference.Wrong.Count == 0)
            {
                yield return $"{recorded.Call}\nAn allowed difference names no wrong result.";
            }

            foreach (var fact in difference.Wrong)
            {
                if (!lost.Remove(fact))
                {
                    yield return $"{recorded.Call}\nThis allowed difference is stale or repeated: - {fact}";
                }
            }

            foreach (var fact in difference.Right)
            {
                if (!added.Remove(fact))
                {
                    yield return $"{recorded.Call}\nThis corrected result is missing or not new: + {fact}";
                }
            }
        }

        if (lost.Count > 0)
        {
            string[] lines = [recorded.Call, .. lost.Select(fact => $"- {fact}"), .. added.Select(fact => $"+ {fact}")];
            yield return string.Join('\n', lines);
        }
    }
}
