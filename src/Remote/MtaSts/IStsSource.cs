namespace MailCluster.Remote.Policy;

/// <summary>Downloads MTA-STS policies.</summary>
public interface IStsSource
{
    /// <returns>
    /// The policy text, or null if the download failed. The method has its own timeout and does not throw for server
    /// errors.
    /// </returns>
    Task<string?> FetchAsync(string domain);
}
