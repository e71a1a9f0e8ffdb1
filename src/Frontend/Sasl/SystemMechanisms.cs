using System.Collections.Immutable;
using System.Net.Security;
using System.Runtime.InteropServices;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Sasl;

/// <summary>The availability of a SASL mechanism that the operating system provides.</summary>
/// <param name="Protocols">The protocols that offer it, such as "smtp"; empty if none does.</param>
/// <param name="Words">The credentials that it uses, or the reason why it is not offered.</param>
/// <param name="IsFault">True if the mechanism is configured but does not work.</param>
internal sealed record SystemMechanism(
    string Name, ImmutableArray<string> Protocols, string Words, bool IsFault = false);

/// <summary>
/// Checks whether NTLM and GSSAPI work on this system. They need the GSS library, the gss-ntlmssp plug-in, a user file
/// or a keytab. Each is tested by creating a context, and is not offered if that fails (RFC 4752 §3.2).
/// </summary>
internal static class SystemMechanisms
{
    private const string UsersVariable = "NTLM_USER_FILE";
    private const string KeytabVariable = "KRB5_KTNAME";
    private const string GssLibrary = "libgssapi_krb5.so.2";

    /// <summary>
    /// The Kerberos service names of each protocol (RFC 4954 §4, RFC 5034 §4, RFC 9051 §6.2.2, RFC 5804 §2.1).
    /// System.Net.Mail uses SMTPSVC.
    /// </summary>
    private static readonly ImmutableArray<(string Protocol, string Service)> Services =
        [("smtp", "smtp"), ("smtp", "SMTPSVC"), ("pop3", "pop"), ("imap", "imap"), ("sieve", "sieve")];

    /// <summary>
    /// A caveat for the log. curl always picks GSSAPI or NTLM if it is offered, and the server learns the user's name
    /// too late to adjust the offer.
    /// </summary>
    private const string OnlyThem =
        "; clients that always prefer this mechanism cannot log in other users with a password";

    private static readonly ImmutableArray<string> Everywhere =
        [.. Services.Select(entry => entry.Protocol).Distinct()];

    /// <summary>[MS-NLMP] §2.2.1.1: UNICODE, REQUEST_TARGET, NTLM, ALWAYS_SIGN, EXTENDED_SESSIONSECURITY.</summary>
    private static readonly byte[] AnyNegotiate =
    [
        .. "NTLMSSP\0"u8, 1, 0, 0, 0, 0x05, 0x82, 0x08, 0x00, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0, 0, 0, 0, 0, 0, 0, 0,
    ];

    /// <summary>
    /// An empty AP-REQ with valid framing (RFC 4121 §4.1). The library parses it only if it has a key.
    /// </summary>
    private static readonly byte[] AnyRequest =
        [0x60, 0x0F, 0x06, 0x09, 0x2A, 0x86, 0x48, 0x86, 0xF7, 0x12, 0x01, 0x02, 0x02, 0x01, 0x00, 0x6E, 0x00];

    /// <summary>
    /// Points the libraries at their files, and tests the mechanisms that any listener lists. Call it before anything
    /// else uses the GSS library.
    /// </summary>
    public static ImmutableArray<SystemMechanism> Find(MailClusterOptions options)
    {
        var wanted = options.Smtp.Bindings.SelectMany(binding => binding.AuthMechanisms)
            .Concat(options.Pop3.Bindings.SelectMany(binding => options.Pop3.MechanismsOf(binding)))
            .Concat(options.Imap.Bindings.IsEmpty ? [] : options.Imap.AuthMechanisms)
            .Concat(options.Sieve.Bindings.IsEmpty ? [] : options.Sieve.AuthMechanisms).ToHashSet();
        var found = ImmutableArray.CreateBuilder<SystemMechanism>();
        if (wanted.Contains(SaslMechanisms.Ntlm))
        {
            found.Add(FindNtlm(SetVariable(UsersVariable, options.Accounts.NtlmUserFile)));
        }

        if (wanted.Contains(SaslMechanisms.Gssapi))
        {
            found.Add(FindGssapi(SetVariable(KeytabVariable, options.Accounts.KerberosKeytabFile)));
        }

        if ((options.Dav.Enabled || options.Jmap.Enabled) && !options.Web.Bindings.IsEmpty)
        {
            _ = SetVariable(KeytabVariable, options.Accounts.KerberosKeytabFile);
        }

        return [.. found.Select(entry => entry with { Protocols = entry.Protocols.RemoveAll(HasNoListener) })];

        bool HasNoListener(string protocol) =>
            protocol == "imap" ? options.Imap.Bindings.IsEmpty : protocol == "sieve" && options.Sieve.Bindings.IsEmpty;
    }

    /// <summary>
    /// Tests Negotiate for HTTP (RFC 4559 §4.1), after <see cref="Find"/> has run. Returns null without a keytab.
    /// </summary>
    public static SystemMechanism? FindNegotiate(MailClusterOptions options) =>
        (options.Accounts.KerberosKeytabFile ?? SetVariable(KeytabVariable, null)) is { } keytab
            ? FindKerberos("Negotiate", keytab, [("dav", "HTTP")], "HTTP/HOST", "") : null;

    /// <summary>
    /// Points the library at a copy of the user file that <see cref="Find"/> checked, with mail addresses added.
    /// </summary>
    public static NtlmUserFile OpenNtlmUsers(MailClusterOptions options)
    {
        var copy = Path.Combine(Path.GetFullPath(options.Node.DataDirectory), "ntlm.users");
        var users = new NtlmUserFile(
            options.Accounts.NtlmUserFile ?? Environment.GetEnvironmentVariable(UsersVariable)!, copy,
            options.Accounts.RealmMap);
        SetVariable(UsersVariable, copy);
        return users;
    }

    private static SystemMechanism FindNtlm(string? users)
    {
        if (users is null)
        {
            return NotConfigured(SaslMechanisms.Ntlm, "users file", "NtlmUserFile", UsersVariable);
        }

        try
        {
            using var reader = File.OpenText(users);
            if (reader.Peek() < 0)
            {
                return Fault(SaslMechanisms.Ntlm, $"the users file {users} is empty");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Fault(SaslMechanisms.Ntlm, $"the users file cannot be read: {e.Message}");
        }

        // Allow only NTLMv2 unless the administrator overrides it. Older versions are insecure ([MS-NLMP] §3.1.1.1).
        SetVariable("LM_COMPAT_LEVEL", Environment.GetEnvironmentVariable("LM_COMPAT_LEVEL") ?? "5");
        return Try(SaslPackage.Ntlm, AnyNegotiate) switch
        {
            null => Fault(SaslMechanisms.Ntlm, $"{GssLibrary} is missing (Debian: libgssapi-krb5-2)"),
            NegotiateAuthenticationStatusCode.ContinueNeeded =>
                new(SaslMechanisms.Ntlm, Everywhere, $"the users of {users}{OnlyThem}"),
            var status => Fault(
                SaslMechanisms.Ntlm, $"the GSS library has no NTLM ({status}; Debian: gss-ntlmssp)"),
        };
    }

    private static SystemMechanism FindGssapi(string? keytab) => keytab is null
        ? NotConfigured(SaslMechanisms.Gssapi, "keytab", "KerberosKeytabFile", KeytabVariable)
        : FindKerberos(SaslMechanisms.Gssapi, keytab, Services, "smtp/HOST, pop/HOST or imap/HOST", OnlyThem);

    private static SystemMechanism FindKerberos(
        string mechanism, string keytab, ImmutableArray<(string Protocol, string Service)> services, string keys,
        string caveat)
    {
        ImmutableArray<string> principals;
        try
        {
            principals = KeytabFile.ReadPrincipals(PathOf(keytab));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return Fault(mechanism, $"the keytab cannot be read: {e.Message}");
        }

        ImmutableArray<string> ours =
        [
            .. services.Where(entry => principals.Any(name => IsOf(entry.Service, name)))
                .Select(entry => entry.Protocol).Distinct(),
        ];
        if (ours.IsEmpty)
        {
            return Fault(mechanism, $"the keytab {keytab} has no key of {keys}");
        }

        return Try(SaslPackage.Kerberos, AnyRequest) switch
        {
            null => Fault(mechanism, $"{GssLibrary} is missing (Debian: libgssapi-krb5-2)"),
            NegotiateAuthenticationStatusCode.UnknownCredentials or NegotiateAuthenticationStatusCode.Unsupported =>
                Fault(mechanism, $"the GSS library cannot use any key in {keytab}"),
            _ => new(mechanism, ours, $"keys of {string.Join(", ", principals)}{caveat}"),
        };
    }

    private static bool IsOf(string service, string principal) =>
        principal.StartsWith(service + "/", StringComparison.OrdinalIgnoreCase);

    private static SystemMechanism NotConfigured(string mechanism, string what, string key, string variable) =>
        new(mechanism, [], $"no {what} is given (MailCluster:Accounts:{key} or {variable})");

    private static SystemMechanism Fault(string mechanism, string why) => new(mechanism, [], why, IsFault: true);

    /// <summary>Returns the library's status for an initial token, or null if the library is not installed.</summary>
    private static NegotiateAuthenticationStatusCode? Try(SaslPackage package, ReadOnlySpan<byte> token)
    {
        if (!NativeLibrary.TryLoad(GssLibrary, out _))
        {
            return null;
        }

        using var context = new SecurityContext(package);
        context.Accept(token, out var status);
        return status;
    }

    /// <summary>Removes the optional "FILE:" prefix from an MIT keytab name.</summary>
    private static string PathOf(string keytab) =>
        keytab.StartsWith("FILE:", StringComparison.Ordinal) ? keytab["FILE:".Length..] : keytab;

    /// <summary>
    /// Sets a variable with setenv, because native libraries do not see .NET's copy of the environment. A configured
    /// value overrides the inherited one. Returns the effective value.
    /// </summary>
    private static string? SetVariable(string variable, string? value)
    {
        if (value is null)
        {
            return Environment.GetEnvironmentVariable(variable) is { Length: > 0 } given ? given : null;
        }

        _ = SetEnvironment(variable, value, 1);
        return value;
    }

    [DllImport("libc", EntryPoint = "setenv")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetEnvironment(
        [MarshalAs(UnmanagedType.LPUTF8Str)] string name, [MarshalAs(UnmanagedType.LPUTF8Str)] string value,
        int overwrite);
}
