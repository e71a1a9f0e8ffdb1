using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using Xunit;

namespace MailCluster.Frontend.Tests.Cli;

/// <summary>Secrets from the environment and from files. The tests set variables, so they run alone.</summary>
[Collection(nameof(Alone))]
public sealed class SecretTests(RunningNode node) : IClassFixture<RunningNode>, IDisposable
{
    private const string Variable = "MAILCLUSTER_IMPORT_PASSWORD";

    public void Dispose()
    {
        foreach (var variable in (string[])
            [AdminTarget.TokenVariable, AdminTarget.UrlVariable, AdminTarget.ConfigVariable, Variable])
        {
            Environment.SetEnvironmentVariable(variable, null);
        }
    }

    [Theory]
    [InlineData("", "\n")]
    [InlineData("\uFEFF", "\r\n")]
    [InlineData(" ", " \n\n")]
    public async Task White_space_around_the_token_the_url_and_the_file_name_is_ignored(string before, string after)
    {
        var configuration = Path.Combine(node.DataDirectory, "empty.json");
        File.WriteAllText(configuration, "{}");
        var token = File.ReadAllText(node.TokenFile).Trim();
        Environment.SetEnvironmentVariable(AdminTarget.TokenVariable, before + token + after);
        Environment.SetEnvironmentVariable(AdminTarget.UrlVariable, before + node.Url + after);
        Environment.SetEnvironmentVariable(AdminTarget.ConfigVariable, before + configuration + after);

        Assert.Equal(new(ExitCode.Done, "", ""), await CommandRun.AsPersonAsync(null, "queue", "list"));
    }

    [Theory]
    [InlineData("secret\nsecond line")]
    [InlineData("secretä")]
    public async Task A_token_that_no_header_can_carry_is_refused_without_being_shown(string token)
    {
        var file = Path.Combine(node.DataDirectory, "bad.token");
        File.WriteAllText(file, token);
        Environment.SetEnvironmentVariable(AdminTarget.TokenVariable, token);
        string[] list = ["queue", "list", "--url", node.Url.ToString()];
        const string Error = " does not hold an admin token. A token is one line of ASCII text.\n";

        Assert.Equal(
            new(ExitCode.NotAllowed, "", AdminTarget.TokenVariable + Error),
            await CommandRun.AsPersonAsync(null, list));
        Assert.Equal(
            new(ExitCode.NotAllowed, "", file + Error),
            await CommandRun.AsPersonAsync(null, [.. list, "--token-file", file]));
    }

    [Theory]
    [InlineData("--token-file")]
    [InlineData("--config")]
    public async Task An_empty_file_name_is_a_usage_error(string option) => Assert.Equal(
        new(ExitCode.Usage, "", $"{option} needs a file name.\n"),
        await CommandRun.AsPersonAsync(null, "queue", "list", "--url", node.Url.ToString(), option, ""));

    [Fact]
    public void A_password_keeps_its_spaces_but_not_the_byte_order_mark_or_line_end_of_its_file()
    {
        const string Saved = "\uFEFF pass word \r\n";
        Environment.SetEnvironmentVariable(Variable, Saved);
        var terminal = new Terminal(new StringReader(Saved), TextWriter.Null, TextWriter.Null, isInteractive: false);

        Assert.Equal(" pass word ", EnvironmentText.Password(Variable));
        Assert.Equal(" pass word ", PasswordSource.FromStandardInput(terminal));
    }
}
