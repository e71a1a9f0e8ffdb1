using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>
/// A test must assert something itself, or call a method of the test code that does. Methods that only set a test up
/// do not count, although they assert that they have succeeded.
/// </summary>
public sealed partial class AssertionTests
{
    [Fact]
    public void Every_test_asserts_something() => Offences.None(
        TestsWithoutAssertion(Repository.CodeUnder("tests/").ToDictionary(file => file, Repository.Read)));

    [Theory]
    [InlineData("await Task.Yield();", false)]
    [InlineData("/* Assert.Equal(1, a); */ Log(\"Assert.Empty(b)\");", false)]
    [InlineData("Assert.True(true);", false)]
    [InlineData("Assert.SkipWhen(a, b);", false)]
    [InlineData("await StartAsync(); CheckNothing();", false)]
    [InlineData("Assert.Equal(1, a);", true)]
    [InlineData("await node.RefusedAsync();", true)]
    [InlineData("Outer();", true)]
    public void Only_an_assertion_that_can_fail_counts(string body, bool asserts)
    {
        string code = $$"""
            [Fact] public async Task Example() { {{body}} }
            Task StartAsync() { Assert.True(isUp); }
            void CheckNothing() { }
            Task RefusedAsync() => Assert.ThrowsAsync<X>(Run);
            void Outer() { RefusedAsync(); }
            """;

        Assert.Equal(asserts ? [] : ["a.cs: Example"], TestsWithoutAssertion(new() { ["a.cs"] = code }));
    }

    private static IEnumerable<string> TestsWithoutAssertion(Dictionary<string, string> files)
    {
        Method[] methods = [.. files.SelectMany(file => MethodsOf(file.Key, CodeText.Blank(file.Value)))];
        ILookup<string, Method> byName =
            methods.Where(method => !SetUp().IsMatch(method.Name)).ToLookup(method => method.Name);

        // Calls are resolved by name alone, so a chain of calls may enter only one other file.
        bool Asserts(Method method, string testFile, HashSet<Method> visited) => visited.Add(method)
            && (method.Asserts || Call().Matches(method.Body).SelectMany(call => byName[call.Groups[1].Value])
                .Where(next => method.File == testFile || next.File == method.File)
                .Any(next => Asserts(next, testFile, visited)));

        return methods.Where(method => method.IsTest && !Asserts(method, method.File, []))
            .Select(method => $"{method.File}: {method.Name}");
    }

    private static IEnumerable<Method> MethodsOf(string file, string code)
    {
        HashSet<int> tests = [.. UpToTestName().Matches(code).Select(match => match.Index + match.Length)];
        return from declaration in Declaration().Matches(code)
               let body = code[(declaration.Index + declaration.Length - 1)..BodyEnd(code, declaration)]
               select new Method(
                   file, declaration.Groups[1].Value, body, tests.Contains(declaration.Index),
                   Assertion().IsMatch(body));
    }

    /// <summary>Returns the end of a block, or of an expression after "=>".</summary>
    private static int BodyEnd(string code, Match declaration)
    {
        int start = declaration.Index + declaration.Length - 1, depth = 0;
        for (int at = start; at < code.Length; at++)
        {
            depth += code[at] == '{' ? 1 : code[at] == '}' ? -1 : 0;
            if (depth <= 0 && code[at] == (code[start] == '{' ? '}' : ';'))
            {
                return at;
            }
        }

        return code.Length;
    }

    [GeneratedRegex(@"(?<=[\w>\]?)] )(?<!\bnew )([A-Z]\w*)(?:<[\w, ]+>)?\([^;{}]*?\)\s*(?:where [^;{}=]+)?(?:=>|\{)")]
    private static partial Regex Declaration();

    [GeneratedRegex(@"\[(Fact|Theory)\b[^;]*?\bpublic (async |static )*\w+ ")]
    private static partial Regex UpToTestName();

    [GeneratedRegex(@"\bAssert\.(?!Skip|True\(true\))|\bExpect(No)?Msg|\bExpectTerminated")]
    private static partial Regex Assertion();

    [GeneratedRegex(@"\b([A-Z]\w*)(?:<[\w, ]+>)?\(")]
    private static partial Regex Call();

    [GeneratedRegex("^(Start|Require|Connect|Open|Add|New|Dispose|Initialize|Endpoint)")]
    private static partial Regex SetUp();

    private sealed record Method(string File, string Name, string Body, bool IsTest, bool Asserts);
}
