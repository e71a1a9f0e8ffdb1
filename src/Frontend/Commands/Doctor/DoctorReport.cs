using System.Text.Encodings.Web;
using System.Text.Json;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Prints findings as they are made, as text or as one JSON object, and keeps only their counts.</summary>
internal sealed class DoctorReport(TextWriter output, bool isJson)
{
    /// <summary>Problems of one check that the text shows. JSON has all of them.</summary>
    public const int ProblemsShownMax = 50;

    private const string Indent = "         ";

    private string? _check;
    private int _problemsOfCheck;
    private int _warnings;
    private bool _hasFindings;

    public int Errors { get; private set; }

    public void Add(string check, IEnumerable<Finding> findings)
    {
        foreach (var finding in findings)
        {
            Add(check, finding);
        }
    }

    public void Add(string check, Finding finding)
    {
        Errors += finding.Status == FindingStatus.Error ? 1 : 0;
        _warnings += finding.Status == FindingStatus.Warning ? 1 : 0;
        if (isJson)
        {
            WriteJson(check, finding);
        }
        else
        {
            WriteText(check, finding);
        }

        _hasFindings = true;
    }

    public void End()
    {
        if (isJson)
        {
            var status = Errors > 0 ? FindingStatus.Error : _warnings > 0 ? FindingStatus.Warning : FindingStatus.Ok;
            output.WriteLine($"\n],\"status\":\"{NameOf(status)}\",\"errors\":{Errors},\"warnings\":{_warnings}}}");
            return;
        }

        EndCheck();
        output.WriteLine($"{Count(Errors, "error")}, {Count(_warnings, "warning")}.");
    }

    public static string Count(long number, string noun) => $"{number} {noun}{(number == 1 ? "" : "s")}";

    private void WriteJson(string check, Finding finding) => output.Write(
        (_hasFindings ? "," : "{\"findings\":[")
            + $"\n{{\"check\":{Json(check)},\"status\":{Json(NameOf(finding.Status))},"
            + $"\"subject\":{Json(finding.Subject)},\"message\":{Json(finding.Message)},\"fix\":{Json(finding.Fix)}}}");

    private void WriteText(string check, Finding finding)
    {
        if (check != _check)
        {
            EndCheck();
            (_check, _problemsOfCheck) = (check, 0);
            output.WriteLine($"[{check}]");
        }

        if (finding.Status >= FindingStatus.Warning && ++_problemsOfCheck > ProblemsShownMax)
        {
            return;
        }

        output.WriteLine($"{NameOf(finding.Status),-8} {Printable($"{finding.Subject}: {finding.Message}")}");
        if (finding.Fix is { } fix)
        {
            output.WriteLine($"{Indent}Fix: {string.Join($"\n{Indent}  ", fix.Split('\n').Select(Printable))}");
        }
    }

    private void EndCheck()
    {
        if (_problemsOfCheck > ProblemsShownMax)
        {
            output.WriteLine(
                $"{Indent}Not shown: {Count(_problemsOfCheck - ProblemsShownMax, "more problem")}. --json lists all.");
        }

        if (_check is not null)
        {
            output.WriteLine();
        }
    }

    /// <summary>Findings quote DNS records and SMTP greetings, which must not control the terminal.</summary>
    private static string Printable(string text) => string.Concat(text.Select(c => char.IsControl(c) ? '?' : c));

    private static string NameOf(FindingStatus status) => status.ToString().ToLowerInvariant();

    private static string Json(string? text) => text is null
        ? "null" : $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
}
