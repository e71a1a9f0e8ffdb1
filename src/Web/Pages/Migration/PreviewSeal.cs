using System.IO.Compression;
using System.Security.Cryptography;
using MailCluster.Admin.Operations;
using MailCluster.Web.Components;
using MailCluster.Web.Sessions;
using Microsoft.AspNetCore.DataProtection;

namespace MailCluster.Web.Pages.Migration;

/// <summary>
/// Encrypts a form's input for a hidden field of its preview. The confirmation can then reach any node, and no node has
/// to keep the passwords in it.
/// </summary>
internal sealed class PreviewSeal(ConsoleKeys keys, TimeProvider time)
{
    private static readonly TimeSpan PreviewLifetime = TimeSpan.FromHours(1);

    public async Task<string> SealAsync(
        Login login, string purpose, byte[] content, CancellationToken cancellationToken)
    {
        using var packed = new MemoryStream();
        await using (var packer = new BrotliStream(packed, CompressionLevel.Fastest, leaveOpen: true))
        {
            await packer.WriteAsync(content, cancellationToken);
        }

        var protector = await ProtectorAsync(login, purpose, cancellationToken);
        return Convert.ToBase64String(protector.Protect(packed.ToArray(), time.GetUtcNow() + PreviewLifetime));
    }

    /// <returns>Null if the preview has expired, is damaged or was made for somebody else.</returns>
    public async Task<byte[]?> UnsealAsync(
        Login login, string purpose, string text, CancellationToken cancellationToken)
    {
        try
        {
            var protector = await ProtectorAsync(login, purpose, cancellationToken);
            var packed = protector.Unprotect(Convert.FromBase64String(text));
            using var content = new MemoryStream();
            await using var unpacker = new BrotliStream(new MemoryStream(packed), CompressionMode.Decompress);
            await unpacker.CopyToAsync(content, cancellationToken);
            return content.ToArray();
        }
        catch (Exception exception) when (exception is CryptographicException or FormatException)
        {
            return null;
        }
    }

    private async Task<ITimeLimitedDataProtector> ProtectorAsync(
        Login login, string purpose, CancellationToken cancellationToken) =>
        (await keys.GetAsync(cancellationToken)).Data.CreateProtector(purpose, Format.Digits(login.Id))
            .ToTimeLimitedDataProtector();
}
