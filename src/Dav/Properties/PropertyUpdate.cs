using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Dates;
using MailCluster.Dav.Reports;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Properties;

/// <summary>
/// The set and remove instructions of PROPPATCH, MKCALENDAR or MKCOL. They apply in order, and all or none (RFC 4918
/// §9.2).
/// </summary>
internal sealed class PropertyUpdate
{
    /// <summary>Every listing reads the properties of all items, and they do not count toward the quota.</summary>
    private const int ItemLengthMax = 4096;

    private static readonly Verdict Accepted = new(StatusCodes.Status200OK);
    private static readonly Verdict Invalid = new(StatusCodes.Status409Conflict);
    private static readonly Verdict Protected = new(
        StatusCodes.Status403Forbidden, Name.Dav("cannot-modify-protected-property"));

    private static readonly string[] UnsupportedLive = ["creationdate", "lockdiscovery", "supportedlock"];

    private readonly Resource _target;
    private readonly bool _isNew;
    private readonly IEnumerable<Collection>? _calendars;
    private readonly Dictionary<Name, Verdict> _verdicts = [];
    private readonly Dictionary<string, string?> _changes = [];

    /// <param name="isNew">True if the request creates the collection, which may then also get its type.</param>
    /// <param name="calendars">For the scheduling inbox, the user's collections.</param>
    public PropertyUpdate(Resource target, Element? body, bool isNew, IEnumerable<Collection>? calendars = null)
    {
        (_target, _isNew, _calendars) = (target, isNew, calendars);
        foreach (var instruction in body?.Children ?? [])
        {
            var isSet = instruction.Name == Name.Dav("set");
            var isKnown = isSet || instruction.Name == Name.Dav("remove");
            foreach (var list in isKnown ? instruction.All(Name.Dav("prop")) : [])
            {
                var language = list.Attribute(Element.Language) ?? instruction.Attribute(Element.Language)
                    ?? body!.Attribute(Element.Language);
                foreach (var property in list.Children)
                {
                    var inherits = language is not null && property.Attribute(Element.Language) is null;
                    var value = inherits ? property.With(Element.Language, language!) : property;
                    Apply(property.Name, isSet ? value : null);
                }
            }
        }

        var lengthMax = target.Item is null ? CollectionLimits.PropertiesLengthMax : ItemLengthMax;
        if (Stored.Where(entry => target.Item is null || entry.Key.Contains('{', StringComparison.Ordinal))
            .Sum(static entry => entry.Key.Length + entry.Value.Length) > lengthMax)
        {
            foreach (var name in _verdicts.Where(static entry => entry.Value == Accepted).ToList())
            {
                _verdicts[name.Key] = new(StatusCodes.Status507InsufficientStorage);
            }
        }
    }

    /// <summary>The calendar that schedule-default-calendar-URL is set to (RFC 6638 §9.2).</summary>
    public Collection? ChosenCalendar { get; private set; }

    public bool IsEmpty => _verdicts.Count == 0;

    public bool IsAccepted => _verdicts.Values.All(static verdict => verdict == Accepted);

    /// <summary>The first precondition that failed.</summary>
    public Name? Condition => _verdicts.Values.Select(static verdict => verdict.Condition)
        .FirstOrDefault(static condition => condition is not null);

    public ImmutableDictionary<string, string?> Changes => _changes.ToImmutableDictionary();

    /// <summary>All stored properties after the update.</summary>
    public ImmutableDictionary<string, string> Stored => DeadProperties.StoredOf(_target).RemoveRange(_changes.Keys)
        .AddRange(_changes.Where(static entry => entry.Value is not null)!);

    public IEnumerable<Element> PropStats()
    {
        var fine = IsAccepted ? Accepted : new(StatusCodes.Status424FailedDependency);
        return _verdicts.GroupBy(entry => entry.Value == Accepted ? fine : entry.Value).Select(static group =>
            XmlResponse.PropStat(
                group.Select(static entry => new Element(entry.Key)), group.Key.Status,
                group.Key.Condition is { } condition ? new(condition) : null));
    }

    private void Apply(Name name, Element? value)
    {
        var verdict = Judge(name, value);
        _verdicts[name] = _verdicts.GetValueOrDefault(name, Accepted) is var earlier && earlier != Accepted
            ? earlier : verdict;
        if (verdict == Accepted && name != LiveProperties.ResourceType && name != LiveProperties.DefaultCalendar)
        {
            foreach (var (key, text) in DeadProperties.EntriesOf(_target, name, value))
            {
                _changes[key] = text;
            }
        }
    }

    /// <summary>Without an href, the choice returns to the default calendar.</summary>
    private Verdict Choose(IEnumerable<Collection> calendars, Element? value)
    {
        var home = _target.Path;
        var path = value?.Child(Name.Dav("href")) is { } href ? home.Resolve(href.Text.Trim())
            : home.ToCollection(Collection.DefaultName);
        ChosenCalendar = calendars.FirstOrDefault(each => InvitationCalendar.Accepts(each)
            && path.Owner.Equals(home.Owner, StringComparison.OrdinalIgnoreCase)
            && path with { Owner = home.Owner } == home.ToCollection(each.Name));
        return ChosenCalendar is null
            ? new(StatusCodes.Status403Forbidden, Name.CalDav("valid-schedule-default-calendar-URL"))
            : Accepted;
    }

    private Verdict Judge(Name name, Element? value)
    {
        if (_target is { Source: not null } and not { Share: not null, Item: null })
        {
            // In what belongs to others, the user has own properties only on a shared collection itself.
            return new(StatusCodes.Status403Forbidden);
        }

        if (name == LiveProperties.DefaultCalendar && _calendars is not null)
        {
            return Choose(_calendars, value);
        }

        if (name == LiveProperties.ResourceType && _isNew)
        {
            var type = _target.Path.IsContacts ? Name.CardDav("addressbook") : Name.CalDav("calendar");
            var given = value?.Children.Select(static child => child.Name).ToHashSet() ?? [];
            return given.SetEquals([Name.Dav("collection"), type])
                ? Accepted : new(StatusCodes.Status403Forbidden, Name.Dav("valid-resourcetype"));
        }

        if (name == DeadProperties.Components && _isNew && _target.Kind == ResourceKinds.Calendar)
        {
            return value is not null && DeadProperties.ComponentsIn(value).ToList() is { Count: > 0 } components
                && components.All(static one => one == "VTIMEZONE" || LiveProperties.AllComponents.Contains(one))
                ? Accepted : new(StatusCodes.Status403Forbidden, Name.CalDav("supported-calendar-component"));
        }

        if (name == DeadProperties.Transparency && _target.Kind == ResourceKinds.Calendar)
        {
            return value?.Children.ToList() switch
            {
                null or [{ Name.Local: "transparent" }] => Accepted,
                [{ Name.Local: "opaque" }] => _target.Share is null ? Accepted : Protected,
                _ => Invalid,
            };
        }

        if (name.Key == CollectionProperty.TimeZone && value is not null
            && CalendarZone.FromCalendar(value.Text) is null)
        {
            return new(StatusCodes.Status403Forbidden, Name.CalDav("valid-calendar-data"));
        }

        return name != LiveProperties.DisplayName && (LiveProperties.ByName.ContainsKey(name)
            || name == DataRequest.CalendarData || name == DataRequest.AddressData
            || (name.Space == Name.DavSpace && UnsupportedLive.Contains(name.Local))) ? Protected
            : _target.Is(ResourceKinds.Plain | ResourceKinds.Principal | ResourceKinds.Outbox)
                ? new(StatusCodes.Status403Forbidden)
            : Accepted;
    }

    private readonly record struct Verdict(int Status, Name? Condition = null);
}
