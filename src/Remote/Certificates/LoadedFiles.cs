using System.Security.Cryptography;

namespace MailCluster.Remote.Certificates;

internal static class LoadedFiles
{
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);
}

/// <summary>
/// A value that is loaded from files and reloaded when their content changes. The files are checked every
/// <see cref="LoadedFiles.CheckInterval"/>. If a reload fails, the old value stays and the cause is reported once.
/// Modification times are not reliable: a symbolic link has its own (a Kubernetes secret is a chain of two links), and
/// a copy may keep those of its original.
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

    /// <summary>Returns the file's hash, or an empty string if it is unreadable. Loading then reports why.</summary>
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
        // Skip this check if the last one still runs, so that a hung disk blocks only one thread.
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
                // During a renewal the files may not match. If they changed again, wait for the next check.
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
