namespace MailCluster.Conformance;

/// <summary>Collects the results of one requirement's checks. If any MUST fails, passed checks are omitted.</summary>
internal sealed class Checks
{
    private readonly List<string> _seen = [];
    private readonly List<string> _broken = [];
    private readonly List<string> _weak = [];
    private readonly List<string> _untried = [];

    /// <param name="saw">Describes what was sent and how the server replied.</param>
    public bool Must(bool holds, string saw)
    {
        (holds ? _seen : _broken).Add(saw);
        return holds;
    }

    public bool Should(bool holds, string saw)
    {
        (holds ? _seen : _weak).Add(saw);
        return holds;
    }

    /// <summary>Records a check that could not be run. The requirement can then pass only partly.</summary>
    public void Untried(string whatToGive) => _untried.Add($"not tried: {whatToGive}");

    public Finding Finding() =>
        _broken.Count > 0 ? Conformance.Finding.Fail(Joined(_broken, _weak, _untried))
        : _weak.Count + _untried.Count > 0 ? Conformance.Finding.Partly(Joined(_seen, _weak, _untried))
        : Conformance.Finding.Pass(Joined(_seen));

    private static string Joined(params IEnumerable<string>[] parts) =>
        string.Join("; ", parts.SelectMany(part => part));
}
