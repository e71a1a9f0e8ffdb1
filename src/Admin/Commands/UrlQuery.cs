using System.Text;

namespace MailCluster.Frontend.Commands;

/// <summary>A path of the admin API with what is asked; what is null is left out.</summary>
internal sealed class UrlQuery(string path)
{
    private readonly StringBuilder _text = new(path);
    private char _next = '?';

    public UrlQuery Add(string name, string? value)
    {
        if (value is not null)
        {
            _text.Append(_next).Append(name).Append('=').Append(AdminClient.Escape(value));
            _next = '&';
        }

        return this;
    }

    /// <summary>A copy with one more.</summary>
    public UrlQuery With(string name, string? value) =>
        new UrlQuery(_text.ToString()) { _next = _next }.Add(name, value);

    public override string ToString() => _text.ToString();
}
