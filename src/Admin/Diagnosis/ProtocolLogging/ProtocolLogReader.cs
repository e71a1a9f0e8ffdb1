using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

/// <summary>Prints the lines of a protocol log on the command line.</summary>
internal sealed class ProtocolLogReader(Terminal terminal, AdminClient client, string path)
{
    /// <summary>This many pages hold a full log. A busy one would otherwise always have another page.</summary>
    private const int PagesMax = 25;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly HashSet<string> _silentNodes = [];
    private string? _after;
    private DateTimeOffset _ends;
    private bool _isRetrying;

    public bool PrintsJson { get; init; }

    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        var isRunning = await PrintNewLinesAsync(cancellationToken);
        while (isRunning)
        {
            await Task.Delay(PollInterval, TimeProvider.System, cancellationToken);
            isRunning = await PollAsync(cancellationToken);
        }
    }

    /// <returns>True if the log is still running.</returns>
    public async Task<bool> PrintNewLinesAsync(CancellationToken cancellationToken)
    {
        List<ProtocolLineView> lines = [];
        ProtocolLinesView page;
        var pages = 0;
        var after = _after;
        do
        {
            var query = new UrlQuery(path).Add("after", after);
            page = await client.GetAsync(query, ProtocolLogJson.Default.ProtocolLinesView, cancellationToken);
            after = page.Next;
            lines.AddRange(page.Lines);
            Warn(page);
        }
        while (page.HasMore && ++pages < PagesMax);

        _after = after;
        _ends = page.Log.Ends;
        foreach (var line in lines.OrderBy(static line => line.Time))
        {
            Print(line);
        }

        await terminal.Output.FlushAsync(cancellationToken);
        return page.Log.Running;
    }

    /// <summary>The node may be restarting, so a failure ends the command only when the log's time is over.</summary>
    private async Task<bool> PollAsync(CancellationToken cancellationToken)
    {
        try
        {
            var isRunning = await PrintNewLinesAsync(cancellationToken);
            _isRetrying = false;
            return isRunning;
        }
        catch (CommandException failure) when (failure.MayPass && TimeProvider.System.GetUtcNow() < _ends)
        {
            if (!_isRetrying)
            {
                terminal.Error.WriteLine($"Warning: The log cannot be read now. Retrying. {failure.Message}");
            }

            _isRetrying = true;
            return true;
        }
    }

    private void Print(ProtocolLineView line)
    {
        if (PrintsJson)
        {
            terminal.Json(line, ProtocolLogJson.Default.ProtocolLineView);
            return;
        }

        var mark = line.Kind switch
        {
            "client" => "C:",
            "server" => "S:",
            _ => "--",
        };
        terminal.Line(Invariant($"{line.Time.UtcDateTime:yyyy-MM-ddTHH:mm:ss.fffZ} {line.Session} {mark} {line.Text}"));
    }

    private void Warn(ProtocolLinesView page)
    {
        if (page.Dropped > 0)
        {
            terminal.Error.WriteLine(Invariant($"Warning: The log was full, and has dropped {page.Dropped:N0} lines."));
        }

        foreach (var node in page.SilentNodes)
        {
            if (_silentNodes.Add(node))
            {
                terminal.Error.WriteLine($"Warning: Node {node} did not answer, or runs an older version.");
            }
        }
    }
}
