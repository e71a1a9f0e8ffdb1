namespace MailCluster.Integration.Support;

/// <summary>
/// Simulates an unreliable remote server. One reply in ten is a temporary or permanent error, is missing, or is late.
/// This class is thread-safe.
/// </summary>
internal sealed class Moods(int seed)
{
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(300);
    private readonly Random _random = new(seed);
    private readonly Lock _lock = new();

    /// <inheritdoc cref="Objection"/>
    public async ValueTask<string?> ObjectAsync(string command)
    {
        int mood;
        lock (_lock)
        {
            mood = _random.Next(30);
        }

        if (mood == 4)
        {
            await Task.Delay(Silence);
        }

        return (mood, command.Split(' ')[0]) switch
        {
            // The server has received the whole message, but closes the connection without accepting it.
            (0, ".") => "",
            (1, "" or "MAIL") => "421 4.3.2 not now",
            (2, "RCPT" or ".") => "450 4.2.0 not now",
            (3, "RCPT" or ".") => "550 5.1.1 never",
            _ => null,
        };
    }
}
