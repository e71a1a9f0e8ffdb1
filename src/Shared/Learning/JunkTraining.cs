namespace MailCluster.Shared.Learning;

/// <summary>
/// Builds a <see cref="JunkModel"/> from all lessons. Three rules keep one user or tenant from steering it
/// (decision 83): what only they have taught counts only for them, their lessons weigh less than those of the others
/// together, and they are left out if the others clearly contradict them.
/// </summary>
internal static class JunkTraining
{
    /// <summary>A wanted message in a style that is mostly junk counts up to this many times.</summary>
    public const int BoostMax = 10;

    /// <summary>The model takes 16 bytes per weight in the store.</summary>
    private const int WeightsMax = 500_000;

    // These settings of AdaGrad did best in a cross-validation on the earlier sets of benchmarks/junk.py.
    private const int Passes = 5;
    private const double Rate = 0.5;
    private const double Damping = 0.1;

    /// <summary>Each group of users or tenants is checked against a model of the other groups.</summary>
    private const int Groups = 3;

    /// <summary>A user's corrections contradict the others too, but rarely this many and rarely this clearly.</summary>
    private const int ContradictionsMin = 30;

    private const int ClearMargin = 35;

    /// <param name="lessonsMin">The number of junk lessons, and of wanted ones, below which the result is null.</param>
    public static JunkModel? Train(IReadOnlyList<JunkSample> samples, int lessonsMin, SenderVolumes? volumes = null)
    {
        var trusted = WithoutDistrusted([.. samples], static one => one.Teacher with { User = default }, lessonsMin);
        trusted = WithoutDistrusted(trusted, static one => one.Teacher, lessonsMin);
        return Fit(trusted, lessonsMin)
            ?.With(JunkContext.Of(samples, trusted, lessonsMin, volumes ?? SenderVolumes.None));
    }

    /// <summary>Returns the tenant, and then the user, from whom nearly all the lessons come.</summary>
    public static JunkReader MainTeacher(IEnumerable<JunkSample> lessons, int lessonsMin) =>
        SoleTeacher(lessons, Math.Max(lessonsMin / 4, 1));

    /// <summary>Returns the tenant, and then the user, unless the others have given this many lessons.</summary>
    public static JunkReader SoleTeacher(IEnumerable<JunkSample> lessons, int othersMin)
    {
        var tenant = lessons.GroupBy(static sample => sample.Teacher.Tenant).MaxBy(static each => each.Count())!;
        var user = tenant.GroupBy(static sample => sample.Teacher).MaxBy(static each => each.Count())!;
        return lessons.Count() - tenant.Count() >= othersMin ? default
            : tenant.Count() - user.Count() >= othersMin ? new(tenant.Key, default) : user.Key;
    }

    /// <param name="teacherOf">Returns the user or the tenant.</param>
    private static JunkSample[] WithoutDistrusted(
        JunkSample[] samples, Func<JunkSample, JunkReader> teacherOf, int lessonsMin)
    {
        var groups = samples.Select(teacherOf).Distinct().Index()
            .ToDictionary(static each => each.Item, static each => each.Index % Groups);
        var distrusted = new HashSet<JunkReader>();
        for (var group = 0; group < Groups && groups.Count >= Groups; group++)
        {
            var parts = samples.ToLookup(sample => groups[teacherOf(sample)] == group);
            if (Fit([.. parts[false]], lessonsMin / 2) is not { } others)
            {
                continue;
            }

            foreach (var lessons in parts[true].GroupBy(sample => (Teacher: teacherOf(sample), sample.IsJunk)))
            {
                // The features of one user do not count here, so that nobody can make the others look wrong.
                var reader = lessons.Key.Teacher with { User = default };
                var contradicted = lessons.Count(sample =>
                    (others.Score(sample.Features, reader) - 50) * (sample.IsJunk ? -1 : 1) >= ClearMargin);
                if (contradicted >= ContradictionsMin && contradicted * 2 > lessons.Count())
                {
                    distrusted.Add(lessons.Key.Teacher);
                }
            }
        }

        return Array.FindAll(samples, sample => !distrusted.Contains(teacherOf(sample)));
    }

    private static JunkModel? Fit(JunkSample[] samples, int lessonsMin)
    {
        var classes = samples.DistinctBy(static sample => (sample.IsJunk, sample.Checksum))
            .ToLookup(static sample => sample.IsJunk);
        if (classes[true].Count() < lessonsMin || classes[false].Count() < lessonsMin
            || FindAudience(classes, lessonsMin) is not { } audience)
        {
            return null;
        }

        var features = FindCommon(samples).ToDictionary(static hash => hash, static _ => new Feature());
        Descend(samples, Array.ConvertAll(samples, sample => sample.Features
            .Select(hash => features.GetValueOrDefault(hash)?.SeenIn(sample)).OfType<Feature>().ToArray()));
        return new(audience, features.Where(static pair => pair.Value.Audience is not null)
            .ToDictionary(static pair => pair.Key, static pair => (pair.Value.Weight, pair.Value.Audience!.Value)));
    }

    /// <summary>
    /// Returns the most frequent hashes that occur more than once. Junk with random words has millions of others, so
    /// they are counted in a sorted array.
    /// </summary>
    private static IEnumerable<uint> FindCommon(JunkSample[] samples)
    {
        var hashes = new List<uint>(samples.Sum(static sample => sample.Features.Length));
        Array.ForEach(samples, sample => hashes.AddRange(sample.Features));
        hashes.Sort();
        var common = new PriorityQueue<uint, int>();
        for (int first = 0, end = 1; first < hashes.Count; first = end++)
        {
            while (end < hashes.Count && hashes[end] == hashes[first])
            {
                end++;
            }

            if (end - first > 1)
            {
                common.Enqueue(hashes[first], end - first);
            }

            if (common.Count > WeightsMax)
            {
                common.Dequeue();
            }
        }

        return common.UnorderedItems.Select(static each => each.Element);
    }

    private static void Descend(JunkSample[] samples, Feature[][] rows)
    {
        var importance = Weigh(samples);
        for (var pass = 1; pass <= Passes; pass++)
        {
            // Multiplying by the golden ratio mixes the order without randomness, so every node gets the same model.
            var order = Enumerable.Range(0, samples.Length).OrderBy(at => unchecked((uint)(at * pass) * 0x9E3779B1));
            foreach (var at in order)
            {
                var scale = JunkModel.ScaleOf(samples[at].Features.Length);
                var error = JunkModel.Probability(rows[at].Sum(static one => one.Weight) * scale)
                    - (samples[at].IsJunk ? 1 : 0);
                foreach (var feature in rows[at])
                {
                    feature.Correct(error * importance[at] * scale);
                }
            }
        }
    }

    /// <summary>
    /// Junk and wanted mail weigh the same in total. Copies of one message share one lesson's weight, and the
    /// lessons of a user or tenant weigh at most half as much as those of all others.
    /// </summary>
    private static double[] Weigh(JunkSample[] samples)
    {
        var (weights, boosts) = (new double[samples.Length], FindBoosts(samples));
        foreach (var lessons in samples.Index().GroupBy(static each => each.Item.IsJunk))
        {
            foreach (var copies in lessons.GroupBy(static each => each.Item.Checksum))
            {
                var share = 1.0 / copies.Count();
                foreach (var (at, sample) in copies)
                {
                    weights[at] = sample.IsJunk ? share : share * boosts[sample.Style];
                }
            }

            Limit(weights, lessons.ToLookup(static each => each.Item.Teacher, static each => each.Index));
            Limit(weights, lessons.ToLookup(
                static each => each.Item.Teacher with { User = default }, static each => each.Index));
            var factor = samples.Length / 2.0 / lessons.Sum(each => weights[each.Index]);
            foreach (var (at, _) in lessons)
            {
                weights[at] *= factor;
            }
        }

        return weights;
    }

    /// <summary>Without these factors, the model would learn that HTML or a whole language is junk.</summary>
    private static Dictionary<TextStyle, double> FindBoosts(JunkSample[] samples)
    {
        var usual = JunkPerWanted(samples);
        return samples.GroupBy(static sample => sample.Style)
            .ToDictionary(static style => style.Key, style => Math.Clamp(JunkPerWanted(style) / usual, 1, BoostMax));

        static double JunkPerWanted(IEnumerable<JunkSample> some) =>
            (double)some.Count(static one => one.IsJunk) / Math.Max(some.Count(static one => !one.IsJunk), 1);
    }

    /// <summary>While the others have taught little, the model applies only to the main teacher anyway.</summary>
    private static void Limit(double[] weights, ILookup<JunkReader, int> teachers)
    {
        var total = teachers.Sum(lessons => lessons.Sum(at => weights[at]));
        foreach (var lessons in teachers)
        {
            var own = lessons.Sum(at => weights[at]);
            foreach (var at in lessons)
            {
                weights[at] *= Math.Min(1, Math.Max(total - own, ContradictionsMin) / 2.0 / own);
            }
        }
    }

    /// <summary>Returns null if two users have each taught only one side, so that the model fits neither.</summary>
    private static Audience? FindAudience(ILookup<bool, JunkSample> classes, int lessonsMin)
    {
        var (junk, wanted) = (MainTeacher(classes[true], lessonsMin), MainTeacher(classes[false], lessonsMin));
        return junk.Audience.Includes(wanted) ? wanted.Audience : wanted.Audience.Includes(junk) ? junk.Audience : null;
    }

    private sealed class Feature
    {
        private JunkReader? _junkTeachers;
        private JunkReader? _wantedTeachers;
        private double _squares;

        public float Weight { get; private set; }

        /// <summary>Those who have taught what the weight says. Null if nobody has.</summary>
        public Audience? Audience => Weight == 0 ? null : (Weight > 0 ? _junkTeachers : _wantedTeachers)?.Audience;

        public Feature SeenIn(JunkSample sample)
        {
            ref var teachers = ref sample.IsJunk ? ref _junkTeachers : ref _wantedTeachers;
            teachers = teachers?.And(sample.Teacher) ?? sample.Teacher;
            return this;
        }

        public void Correct(double gradient)
        {
            _squares += gradient * gradient;
            Weight -= (float)(Rate * gradient / (Math.Sqrt(_squares) + Damping));
        }
    }
}
