using System.Diagnostics;
using System.Text;
using Xunit;

namespace MailCluster.Integration.Support;

/// <param name="Output">Standard output and standard error, interleaved.</param>
internal sealed record ToolResult(int ExitCode, string Output);

/// <summary>Runs external programs, such as real mail clients.</summary>
internal static class Tool
{
    /// <summary>A program that runs for longer is taken to hang. testssl.sh needs minutes on a busy machine.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromMinutes(6);

    /// <summary>Skips the test if a program is missing. As root, test.sh counts that as a failure.</summary>
    public static void Require(params string[] programs)
    {
        foreach (string program in programs)
        {
            bool found = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Append("/usr/sbin")
                .Append("/sbin")
                .Any(folder => File.Exists(Path.Combine(folder, program)));
            Assert.SkipUnless(found, $"{program} is not installed");
        }
    }

    /// <summary>Returns a folder into which tests/install-tools.sh has put a program.</summary>
    public static string RequireFolder(string name)
    {
        string folder = Path.Combine(
            Environment.GetEnvironmentVariable("XDG_CACHE_HOME")
                ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
            "mailcluster", name);
        Assert.SkipUnless(Directory.Exists(folder), $"{name} is not installed");
        return folder;
    }

    public static void RequireRoot() => Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");

    /// <summary>Runs a program and expects exit code 0. A failure shows the program's output.</summary>
    public static string Run(string program, params string[] arguments)
    {
        ToolResult result = Try(program, null, arguments);
        Assert.True(result.ExitCode == 0,
            $"{program} {string.Join(' ', arguments)}: exit code {result.ExitCode}\n{result.Output}");
        return result.Output;
    }

    public static ToolResult Try(string program, string? input, params string[] arguments) =>
        Try(new ProcessStartInfo(program, arguments), input);

    /// <summary>For programs that read or write files in their user's home directory.</summary>
    public static ToolResult TryInHome(string program, string home, params string[] arguments)
    {
        ProcessStartInfo start = new(program, arguments);
        start.Environment["HOME"] = home;
        start.Environment["FETCHMAILHOME"] = home;
        start.Environment["TERM"] = "dumb";
        return Try(start, "");
    }

    public static ToolResult Try(ProcessStartInfo start, string? input)
    {
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        start.StandardOutputEncoding = Encoding.UTF8;
        using Process process = new() { StartInfo = start };
        StringBuilder output = new();
        process.OutputDataReceived += (_, line) => Append(output, line.Data);
        process.ErrorDataReceived += (_, line) => Append(output, line.Data);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        if (input is not null)
        {
            process.StandardInput.Write(input);
        }

        process.StandardInput.Close();
        if (!process.WaitForExit(Longest))
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"{start.FileName} did not end within {Longest}:\n{output}");
        }

        process.WaitForExit(); // until the output is complete
        lock (output)
        {
            return new ToolResult(process.ExitCode, output.ToString());
        }
    }

    private static void Append(StringBuilder output, string? line)
    {
        if (line is not null)
        {
            lock (output)
            {
                output.Append(line).Append('\n');
            }
        }
    }
}
