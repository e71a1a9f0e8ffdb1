using System.Buffers;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Inspection;
using MailCluster.Messages;
using MailCluster.Remote;
using MailCluster.Remote.Origin;
using MailCluster.Remote.Signing;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Storage.Stores.Filters.Learning;
using MimeKit.Cryptography;

namespace MailCluster.Intake.JunkControl;

/// <summary>
/// Reads what the classifier needs from an arriving or a stored message. Each read throws
/// <see cref="StoreUnavailableException"/> if the store is unavailable.
/// </summary>
/// <param name="resultsName">Our name in Authentication-Results fields.</param>
internal sealed class ProfileReader(IBodyStore bodies, string resultsName)
{
    /// <summary>The hashes need no key, like those of correspondents.</summary>
    public static async ValueTask<JunkSender> SenderOfAsync(
        IOctets message, IReadOnlyList<OriginVerdict> checks, CancellationToken cancellationToken)
    {
        if (await MessageAuthors.ReadAsync(message, cancellationToken) is not [var author])
        {
            return default;
        }

        if (AuthorProof.ProvedDomainOf(author, checks) is { } domain)
        {
            return new(CorrespondentStore.HashOf(author), CorrespondentStore.HashOf($"*@{domain}"));
        }

        // Anybody can sign mail with another's address, so the signer is part of the sender's identity.
        if (AuthorProof.SignerOf(checks) is { } signer)
        {
            return new(
                CorrespondentStore.HashOf($"{signer} {author}"),
                CorrespondentStore.HashOf($"{signer} *@{AuthorProof.DomainOf(author)}"));
        }

        return new(CorrespondentStore.HashOf(author), 0);
    }

    /// <summary>Returns whether the classifier called a stored message junk when it arrived.</summary>
    public static bool WasFiled(byte[] stored) => FieldsOf(stored, ScoreField.Name).FirstOrDefault() is { } value
        && ScoreField.Read(Encoding.ASCII.GetString(value).Trim()) is { IsJunk: true };

    /// <summary>Returns the results of the sender checks that we have written into a stored message.</summary>
    public List<OriginVerdict> ChecksOf(byte[] stored)
    {
        var own = FieldsOf(stored, "Authentication-Results")
            .Select(static value => AuthenticationResults.TryParse(value, out var parsed) ? parsed : null)
            .Where(one => resultsName.Equals(one?.AuthenticationServiceIdentifier, StringComparison.OrdinalIgnoreCase));
        List<OriginVerdict> checks = [];
        foreach (var result in own.SelectMany(static one => one!.Results))
        {
            if (result is { Method: var name, Result: var outcome }
                && Enum.TryParse<OriginMethod>(name, ignoreCase: true, out var method)
                && Enum.TryParse<OriginResult>(outcome, ignoreCase: true, out var code))
            {
                var properties = result.Properties
                    .Select(static one => new OriginProperty($"{one.PropertyType}.{one.Property}", one.Value));
                checks.Add(new(method, code, "", [.. properties]));
            }
        }

        return checks;
    }

    public async ValueTask<MessageProfile> ReadAsync(
        IOctets message, IReadOnlyList<OriginVerdict> checks, long seed, CancellationToken cancellationToken)
    {
        var length = (int)Math.Min(message.Length, JunkFeatures.OctetsMax);
        var buffer = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            var count = await message.ReadAsync(0, buffer.AsMemory(0, length), cancellationToken);
            var (features, style) = await JunkFeatures.ReadAsync(bodies, buffer.AsMemory(0, count), seed, resultsName);
            var sender = await SenderOfAsync(message, checks, cancellationToken);
            var passesDmarc = checks.Any(static one => one is { Method: OriginMethod.Dmarc, Code: OriginResult.Pass });
            return new(features, style, sender)
            {
                IsWeaklyProved = sender.IsProved && !passesDmarc,
                MayBeProved = checks.Any(static check => check.Code == OriginResult.TempError),
            };
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <returns>The first bytes of a stored message, or null if it is gone.</returns>
    public async Task<byte[]?> LoadAsync(BodyId body, long octets, CancellationToken cancellationToken)
    {
        var message = new byte[octets];
        try
        {
            var read = await bodies.ReadAsync(body, 0, message, cancellationToken);
            return read == message.Length ? message : null;
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyDeleted() || failure.IsFaultLasting())
        {
            return null;
        }
    }

    private static IEnumerable<byte[]> FieldsOf(byte[] stored, string name)
    {
        if (MessageHeader.Read(stored, isWhole: true) is not { } header)
        {
            return [];
        }

        var bytes = Encoding.ASCII.GetBytes(name);
        return Enumerable.Range(0, header.Count)
            .Where(at => header.Is(at, bytes))
            .Select(at => header.ValueOf(at).ToArray());
    }
}
