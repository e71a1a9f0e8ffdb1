using MailCluster.Remote.Acme;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Finds the names that an error of the CA is about. Subproblems are optional (RFC 8555 §6.7.1).</summary>
internal static class RefusedNames
{
    /// <summary>True for the error types that always concern a name (§6.7).</summary>
    public static bool IsAboutName(AcmeProblem? problem) => problem is not null
        && (problem.Is("rejectedIdentifier") || problem.Is("unsupportedIdentifier") || problem.Is("caa")
            || problem.Is("dns"));

    public static string Reason(AcmeProblem problem) => $"The CA refuses the name ({problem.Describe()}).";

    /// <summary>Returns the reason for each name that the error identifies, or has in its text.</summary>
    public static Dictionary<string, string> In(AcmeProblem? problem, string[] names)
    {
        AcmeProblem?[] problems = [.. problem?.Subproblems ?? [], problem];
        var identified = Match(static (one, name) =>
            name.Equals(one.Identifier?.Value, StringComparison.OrdinalIgnoreCase));
        return identified.Count > 0 ? identified : Match(static (one, name) => Mentions(one.Detail ?? "", name));

        Dictionary<string, string> Match(Func<AcmeProblem, string, bool> isAbout) => names
            .Select(name => (Name: name, Problem: Array.Find(problems, one => one is not null && isAbout(one, name))))
            .Where(static found => found.Problem is not null)
            .ToDictionary(static found => found.Name, static found => Reason(found.Problem!));
    }

    /// <summary>
    /// Picks a name to leave out when the CA does not say which one it refuses. New names come first, and the choice
    /// rotates with their failures, so that the refused name is found after some rounds.
    /// </summary>
    public static Dictionary<string, string> Suspect(
        AcmeProblem problem, string[] names, CertificateProgress progress, IssuedCertificate? issued)
    {
        var suspects = names.Except(issued?.Names ?? []).ToArray() is [_, ..] added ? added : names;
        var round = (progress.Names ?? []).Where(name => suspects.Contains(name.Name))
            .Min(static name => (int?)name.Failures) ?? 0;
        return new()
        {
            [suspects[round % suspects.Length]] = names.Length == 1 ? Reason(problem)
                : $"The CA refuses one of the names, and this one is left out to find which ({problem.Describe()}).",
        };
    }

    private static bool Mentions(string text, string name) => string
        .Concat(text.Select(static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '.' ? one : ' '))
        .Split(' ').Any(word => word.Trim('.').Equals(name, StringComparison.OrdinalIgnoreCase));
}
