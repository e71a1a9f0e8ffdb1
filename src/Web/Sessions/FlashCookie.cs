using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.DataProtection;

namespace MailCluster.Web.Sessions;

/// <summary>
/// Carries a message such as "The user was added" to the next page, which may come from another node. The cookie is
/// signed, so that nobody else can put text on a page.
/// </summary>
internal sealed class FlashCookie(IDataProtector protector)
{
    private const string Name = "mailcluster_message";

    /// <summary>Keeps the cookie below the 4,096 bytes that browsers must accept (RFC 6265 §6.1).</summary>
    private const int LengthMax = 800;

    public void Set(HttpContext http, string? message)
    {
        if (message is not null)
        {
            var options = ConsoleSessions.CookieOptions(http);
            options.MaxAge = TimeSpan.FromMinutes(1);
            var text = message.Length <= LengthMax ? message : message[..LengthMax] + "…";
            var value = Base64Url.EncodeToString(protector.Protect(Encoding.UTF8.GetBytes(text)));
            http.Response.Cookies.Append(Name, value, options);
        }
    }

    public string? Take(HttpContext http)
    {
        if (http.Request.Cookies[Name] is not { } value)
        {
            return null;
        }

        http.Response.Cookies.Delete(Name, ConsoleSessions.CookieOptions(http));
        try
        {
            return protector.Unprotect(value);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }
}
