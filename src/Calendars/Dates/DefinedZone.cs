using System.Collections.Concurrent;
using System.Security.Cryptography;
using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Dates;

/// <summary>
/// The zone that a VTIMEZONE defines (RFC 5545 §3.6.5). All events of a client carry the same definition, so zones
/// are cached by a hash of their text.
/// </summary>
internal sealed class DefinedZone : CalendarZone
{
    private const int MaxSize = 64 << 10;
    private const int MaxSteps = 100_000;
    private const int MaxCachedZones = 128;
    private const int MaxCachedYears = 256;

    // Two rules apply in a year, or a few more when the law changes.
    private const int MaxRulesPerYear = 6;

    // The rules are not followed further. The calendar repeats after 400 years, and nearly so after 28.
    private const int LastYear = 2200;

    private static readonly ConcurrentDictionary<string, DefinedZone?> _zones = new();

    private readonly ConcurrentDictionary<int, Onset[]> _years = new();
    private readonly List<Onset> _fixed = [];
    private readonly List<Observance> _rules = [];
    private TimeSpan _initial;

    /// <summary>Returns null if the definition is incomplete or malformed.</summary>
    public static DefinedZone? From(Component definition)
    {
        if (definition.Size > MaxSize)
        {
            return null;
        }

        if (_zones.Count >= MaxCachedZones)
        {
            _zones.Clear();
        }

        return _zones.GetOrAdd(Convert.ToHexString(SHA256.HashData(definition.ToBytes())), Read, definition);
    }

    public override TimeSpan OffsetAt(DateTime utc)
    {
        if (utc.Year > LastYear)
        {
            utc = utc.AddYears(-((utc.Year - LastYear + 27) / 28 * 28));
        }

        if (!_years.TryGetValue(utc.Year, out var onsets))
        {
            if (_years.Count >= MaxCachedYears)
            {
                _years.Clear();
            }

            _years[utc.Year] = onsets = OnsetsOf(utc.Year);
        }

        var index = Array.FindLastIndex(onsets, onset => onset.At <= utc);
        return index < 0 ? _initial : onsets[index].Offset;
    }

    private static DefinedZone? Read(string hash, Component definition)
    {
        var (zone, earliest, budget) = (new DefinedZone(), DateTime.MaxValue, new WorkBudget(MaxSteps));
        foreach (var part in definition.Children.Where(child => child.Name is "STANDARD" or "DAYLIGHT"))
        {
            if (CalendarTime.From(part.Line("DTSTART")) is not { } start
                || ParseOffset(part.Text("TZOFFSETFROM")) is not { } from
                || ParseOffset(part.Text("TZOFFSETTO")) is not { } to)
            {
                return null;
            }

            if (start.Local < earliest)
            {
                (earliest, zone._initial) = (start.Local, from);
            }

            var dates = part.All("RDATE").SelectMany(line => line.Value.Split(','))
                .Select(text => CalendarTime.Parse(text)).OfType<CalendarTime>().Append(start);
            zone._fixed.AddRange(
                dates.Select(date => new Onset(date.IsUtc ? date.Local : CalendarTime.Add(date.Local, -from), to)));
            if (part.Line("RRULE") is { } line && !zone.AddRule(RepeatRule.Parse(line.Value), start, from, to, budget))
            {
                return null;
            }
        }

        zone._rules.Sort((a, b) => b.Start.Local.CompareTo(a.Start.Local));
        return zone._fixed.Count > 0 ? zone : null;
    }

    private bool AddRule(RepeatRule? rule, CalendarTime start, TimeSpan from, TimeSpan to, WorkBudget budget)
    {
        if (rule is not { IsYearly: true, IsDense: false })
        {
            return false;
        }

        var observance = new Observance(rule, start, from, to);
        if (rule.Count is null && rule.Until is null or { Local.Year: >= LastYear })
        {
            _rules.Add(observance);
            return true;
        }

        try
        {
            var until = rule.Until is not { } end ? DateTime.MaxValue
                : CalendarTime.Add(end.Local, end.IsUtc ? from : TimeSpan.FromDays(end.IsDate ? 1 : 0));
            _fixed.AddRange(observance.Onsets(start.Local, until, budget));
            return _fixed.Count < 5_000;
        }
        catch (CalendarLimitException)
        {
            return false;
        }
    }

    /// <summary>Returns the last change before the year and the changes in it, in order.</summary>
    private Onset[] OnsetsOf(int year)
    {
        var start = new DateTime(year, 1, 1, 0, 0, 0, DateTimeKind.Unspecified);
        var (from, to) = (CalendarTime.AddDays(start, -370), CalendarTime.AddDays(start, 370));
        var budget = new WorkBudget(20_000);
        var onsets = _rules.Where(rule => rule.Start.Local <= to).Take(MaxRulesPerYear)
            .SelectMany(rule => rule.Onsets(from, to, budget).Take(8))
            .Concat(_fixed.Where(onset => onset.At <= to)).OrderBy(onset => onset.At).ToArray();
        return [.. onsets.Skip(Array.FindLastIndex(onsets, onset => onset.At < start)).Take(16)];
    }

    private readonly record struct Onset(DateTime At, TimeSpan Offset);

    private sealed record Observance(RepeatRule Rule, CalendarTime Start, TimeSpan From, TimeSpan To)
    {
        public IEnumerable<Onset> Onsets(DateTime from, DateTime to, WorkBudget budget) =>
            Rule.Between(Start, from, to, budget).Select(time => new Onset(CalendarTime.Add(time, -From), To));
    }
}
