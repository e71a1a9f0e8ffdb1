using System.Security.Cryptography;

namespace MailCluster.Remote.Certificates;

internal static class LoadedFiles
{
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);
}

/// <summary>
/// What was made of some files. Every <see cref="LoadedFiles.CheckInterval"/> they are looked at again: when their
/// content has changed it is made anew; when that fails the old stays, and the cause is reported once. Times do not
/// tell: a link has its own (a Kubernetes secret is two links in a row), and a copy may have those of its original.
/// </summary>
internal sealed class LoadedFiles<T> : IDisposable
    where T : class
{
    private readonly string[] _files;
    private readonly Func<T> _load;
    private readonly Action _renewed;
    private readonly Action<string> _refused;
    private readonly Lock _looking = new();
    private readonly ITimer _timer;
    private T _value;
    private string _content;
    private string? _problem;

    /// <param name="load">Throws <see cref="CertificateException"/> when the files cannot be used.</param>
    /// <param name="refused">
    /// Called with the exception's message when changed files cannot be used; the old value stays.
    /// </param>
    public LoadedFiles(string[] files, Func<T> load, TimeProvider time, Action renewed, Action<string> refused)
    {
        _files = files;
        _load = load;
        _renewed = renewed;
        _refused = refused;
        _content = ContentOf(files);
        _value = load();
        _timer = time.CreateTimer(_ => Look(), null, LoadedFiles.CheckInterval, LoadedFiles.CheckInterval);
    }

    public T Value => Volatile.Read(ref _value);

    public void Dispose() => _timer.Dispose();

    private static string ContentOf(string[] files) => string.Join(' ', files.Select(ContentOf));

    /// <summary>Empty: it cannot be read, and the load says why.</summary>
    private static string ContentOf(string file)
    {
        try
        {
            using var stream = File.OpenRead(file);
            return Convert.ToHexString(SHA256.HashData(stream));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private void Look()
    {
        // A disk that does not answer holds one thread, not one every ten seconds.
        if (!_looking.TryEnter())
        {
            return;
        }

        try
        {
            var content = ContentOf(_files);
            if (content == _content)
            {
                _problem = null;
                return;
            }

            try
            {
                Volatile.Write(ref _value, _load());
                (_content, _problem) = (content, null);
                _renewed();
            }
            catch (CertificateException e)
            {
                // Looked at in the midst of a renewal the files do not belong together: the next look has them whole.
                if (e.Message != _problem && ContentOf(_files) == content)
                {
                    _problem = e.Message;
                    _refused(e.Message);
                }
            }
        }
        finally
        {
            _looking.Exit();
        }
    }
}
