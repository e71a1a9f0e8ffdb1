using System.Diagnostics;
using System.Text;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>A program that a test talks to: it types a line, then waits for some text in the standard output.</summary>
internal sealed class InteractiveProcess : IDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _transcript = new();

    public InteractiveProcess(ProcessStartInfo start)
    {
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        _process = Process.Start(start)!;
    }

    public string Transcript => _transcript.ToString();

    public void Type(string text)
    {
        _process.StandardInput.Write(text);
        _process.StandardInput.Flush();
    }

    /// <returns>The output since the last call, up to and including the text.</returns>
    public async Task<string> ExpectAsync(string text)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromMinutes(2));
        int start = _transcript.Length;
        char[] next = new char[1];
        while (_transcript.Length - start < text.Length
            || _transcript.ToString(_transcript.Length - text.Length, text.Length) != text)
        {
            Task<int> read = _process.StandardOutput.ReadAsync(next, 0, 1);
            await ((Task)read).WaitAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!read.IsCompleted || await read == 0)
            {
                Assert.Fail($"Expected \"{text}\" after:\n{_transcript}");
            }

            _transcript.Append(next[0]);
        }

        return _transcript.ToString(start, _transcript.Length - start);
    }

    public async Task<int> ExitCodeAsync()
    {
        await _process.WaitForExitAsync(TestContext.Current.CancellationToken);
        return _process.ExitCode;
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }
}
