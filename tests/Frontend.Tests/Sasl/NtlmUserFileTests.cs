using System.Text;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared.Sasl;
using Xunit;

namespace MailCluster.Frontend.Tests.Sasl;

public sealed class NtlmUserFileTests
{
    private static readonly RealmMap Realms = new([KeyValuePair.Create("CORP", "example.test")]);

    [Theory]
    [InlineData("CORP:ann:a:b", "CORP:ann:a:b\n:ann@example.test:a:b\n")]
    [InlineData("Other.test:ann:pw", "Other.test:ann:pw\n:ann@other.test:pw\n")]
    [InlineData("example.test:ann:pw", "example.test:ann:pw\n")] // this domain belongs to CORP
    [InlineData(":ann@example.test:pw", ":ann@example.test:pw\n")]
    [InlineData("corp:ann@example.test:pw", ":ann@example.test:pw\n")]
    [InlineData("other.test:ann@example.test:pw", "")]
    [InlineData("# CORP:ann:pw\r\n\r\nCORP:ann\r\nCORP:bob:pw\r\n", "CORP:bob:pw\n:bob@example.test:pw\n")]
    public void Each_user_is_also_listed_by_address(string users, string copy) =>
        Assert.Equal(copy, NtlmUserFile.WithAddresses(users, Realms));

    [Fact]
    public void The_copy_follows_the_file_however_it_was_saved()
    {
        var folder = Directory.CreateTempSubdirectory("mailcluster-test-").FullName;
        var (file, copy) = (Path.Combine(folder, "users"), Path.Combine(folder, "copy"));
        using (var users = new NtlmUserFile(file, copy, Realms))
        {
            Assert.False(users.TryRefresh());
            foreach (var encoding in (Encoding[])[new UTF8Encoding(true), Encoding.Unicode])
            {
                File.WriteAllText(file, $"CORP:jürgen:{encoding.WebName}", encoding);
                Assert.True(users.TryRefresh());
                Assert.Equal(
                    $"CORP:jürgen:{encoding.WebName}\n:jürgen@example.test:{encoding.WebName}\n",
                    File.ReadAllText(copy));
            }

            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(copy));
        }

        Assert.False(File.Exists(copy));
        Directory.Delete(folder, recursive: true);
    }
}
