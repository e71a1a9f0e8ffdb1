using System.Text;

namespace MailCluster.Admin.Commands;

/// <summary>Builds a path with a query string. Null values are omitted.</summary>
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

    /// <summary>Returns a copy with one more parameter.</summary>
    public UrlQuery With(string name, string? value) =>
        new UrlQuery(_text.ToString()) { _next = _next }.Add(name, value);

    public override string ToString() => _text.ToString();
}
