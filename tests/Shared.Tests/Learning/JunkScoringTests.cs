using MailCluster.Shared.Learning;
using Xunit;
using static MailCluster.Shared.Tests.Learning.SampleLessons;

namespace MailCluster.Shared.Tests.Learning;

public sealed class JunkScoringTests
{
    private static readonly JunkSender Shop = new(Address: 1, Domain: 2);

    private static readonly JunkReader Colleague = new(new(7), new(70));

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(1, 0, false)]
    [InlineData(2, 0, true)]
    [InlineData(3, 1, false)]
    public void A_proved_domain_is_filed_only_if_several_tenants_agree(int against, int inFavour, bool isFiled)
    {
        var votes = Enumerable.Range(10, against).SelectMany(user => Lessons(user, true, 5))
            .Concat(Lessons(20, false, inFavour)).Select(sample => sample with { Sender = Shop });

        var model = Train(votes);

        Assert.True(IsFiled(model, Junk(), Bystander));
        Assert.Equal(isFiled, IsFiled(model, Junk() with { Sender = Shop }, Bystander));
    }

    [Theory]
    [InlineData(2, 2, false)]
    [InlineData(4, 4, false)]
    [InlineData(5, 15, true)]
    [InlineData(5, 16, false)]
    [InlineData(50, 5000, false)]
    public void Reports_count_in_proportion_to_the_delivered_mail(int reports, long copies, bool isFiled)
    {
        var model = Train(Reports(reports, addresses: 1), new(0, new Dictionary<JunkSender, long> { [Shop] = copies }));

        Assert.Equal(isFiled, IsFiled(model, Junk() with { Sender = Shop }, Bystander));
    }

    [Theory]
    [InlineData(1, 12, 0, false)]
    [InlineData(2, 12, 0, false)]
    [InlineData(3, 12, 0, true)]
    [InlineData(3, 100, 0, false)]
    [InlineData(3, 15, 3, false)]
    public void Reputation_reaches_another_address_only_if_the_whole_domain_sends_junk(
        int addresses, long ofDomain, long ofAddress, bool isFiled)
    {
        var billing = Shop with { Address = 99 };
        var copies = new Dictionary<JunkSender, long> { [Shop.WholeDomain()] = ofDomain, [billing] = ofAddress };

        var model = Train(Reports(12, addresses), new(0, copies));

        Assert.Equal(isFiled, IsFiled(model, Junk() with { Sender = billing }, Bystander));
    }

    [Fact]
    public void Reports_from_before_the_counted_time_are_no_reputation()
    {
        var model = Train(Reports(12, addresses: 1), SenderVolumes.None with { Since = 1 });

        Assert.False(IsFiled(model, Junk() with { Sender = Shop }, Bystander));
    }

    [Theory]
    [InlineData(19, false)]
    [InlineData(20, true)]
    public void Notices_are_known_once_users_keep_those_of_enough_domains(int domains, bool areKnown)
    {
        var model = Train(Lessons(4, false, 30).Concat(Lessons(5, false, 30)).Select((sample, at) => sample with
        {
            Kind = LessonKind.Kept, Style = new(0, IsHtml: true), Sender = new(1, 100 + (at % domains)),
        }));

        Assert.Equal(areKnown, model.Context.KnowsNotices(Junk(), Bystander));
    }

    [Fact]
    public void A_failure_of_dns_counts_like_a_proof() =>
        Assert.False(IsFiled(Train([]), Junk() with { MayBeProved = true }, Bystander));

    [Fact]
    public void Very_strong_evidence_files_a_proved_domain_that_nobody_knows()
    {
        var message = new MessageProfile([.. Enumerable.Range(1000, 200).Select(word => (uint)word)], default, Shop);

        Assert.True(IsFiled(Train([]), message, Bystander));
    }

    [Fact]
    public void Proof_without_dmarc_is_a_second_doubt()
    {
        var message = Junk() with { Sender = Shop };
        var context = Train([]).Context;

        Assert.Single(context.DoubtsAbout(message, Bystander));
        Assert.Equal(2, context.DoubtsAbout(message with { IsWeaklyProved = true }, Bystander).Count);
    }

    [Theory]
    [InlineData(10, 10, false)]
    [InlineData(60, 0, false)]
    [InlineData(30, 30, true)]
    public void A_language_needs_enough_wanted_mail_of_several_tenants(int first, int second, bool isFiled)
    {
        var style = new TextStyle(Language: 2, IsHtml: false);

        var model = Train(Lessons(4, false, first).Concat(Lessons(5, false, second)).Concat(Lessons(6, true, 20))
            .Select(sample => sample with { Style = style }));

        Assert.Equal(isFiled, IsFiled(model, Junk() with { Style = style }, Bystander));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    public void Rescues_count_for_their_tenant_even_if_all_others_contradict_them(int rescues)
    {
        var model = Train(
            Campaign().Concat(Enumerable.Range(0, rescues).Select(number => Variant(Junk(), number, isJunk: false))));

        var scores = JunkScoring.Score(model, Junk(), [Colleague, Bystander]);

        Assert.Equal([false, true], scores.Select(score => score.Value >= 80));
        Assert.True(IsFiled(model, new(Lessons(8, true, 1).Single().Features, default, default), Colleague));
    }

    [Fact]
    public void A_later_move_to_junk_retracts_a_rescue()
    {
        var model = Train([.. Campaign(), Variant(Junk(), 1, isJunk: false), Variant(Junk(), 2, isJunk: true)]);

        Assert.True(IsFiled(model, Junk(), Colleague));
    }

    [Fact]
    public void Junk_lessons_that_all_others_contradict_count_for_their_tenant()
    {
        var letter = new MessageProfile(Lessons(9, false, 1).Single().Features, default, default);

        var model = Train(Enumerable.Range(0, 40).Select(number => Variant(letter, number, isJunk: true)));

        Assert.True(IsFiled(model, letter, Colleague));
        Assert.False(IsFiled(model, letter, Bystander));
    }

    [Theory]
    [InlineData(9, 0, 80, 80)]
    [InlineData(19, 0, 80, 80)]
    [InlineData(50, 0, 90, 80)]
    [InlineData(900, 0, 98, 80)]
    [InlineData(200, 50, 95, 90)]
    public void One_tenants_rescues_raise_only_its_own_threshold(int first, int second, int own, int others)
    {
        var rates = new RescueRates(80, new(2000, first + second), new Dictionary<TenantId, Filings>
        {
            [new(1)] = new(1000, first), [new(2)] = new(500, second),
        });

        Assert.Equal((own, others), (rates.ThresholdOf(new(1)), rates.ThresholdOf(new(3))));
    }

    [Fact]
    public void Texts_have_the_same_language_number_only_within_one_language()
    {
        string[][] languages =
        [
            ["Please pay the amount that is due", "Can we meet at your office"],
            ["Ihre Rechnung ist im Anhang", "Ich komme mit der Bahn"],
            ["Votre facture est disponible", "Je ne suis pas au bureau"],
            ["Su factura de la luz está lista para el pago", "Gracias por los libros"],
            ["Uw factuur staat voor u klaar", "Ik kom met de trein"],
            ["Ваш счёт на оплату online", "Мы не успеем это сделать"],
            ["請 求 額 の お 知 ら せ", "あ り が と う"],
            ["您 的 账 单", "谢 谢"],
            ["Ο λογαριασμός σας", "Ευχαριστώ πολύ"],
            ["Jūsų sąskaita paruošta", "Ačiū už laišką"],
        ];

        var numbers = languages.Select(texts => Assert.Single(texts.Select(Guess).Distinct())).ToList();

        Assert.Distinct(numbers);

        static int Guess(string text)
        {
            var guess = new LanguageGuess();
            Array.ForEach(text.Split(' '), word => guess.Add(word));
            return guess.Language;
        }
    }

    private static MessageProfile Junk() => new(Lessons(9, true, 1).Single().Features, default, default);

    /// <summary>Each report comes from another tenant.</summary>
    private static IEnumerable<JunkSample> Reports(int count, int addresses) => Enumerable.Range(0, count)
        .Select(at => Lessons(200 + at, true, 1).Single() with { Sender = new(1 + (at % addresses), Shop.Domain) });

    /// <summary>Twenty other tenants have moved the message to Junk.</summary>
    private static IEnumerable<JunkSample> Campaign() => Enumerable.Range(100, 20)
        .Select(user => Variant(Junk(), user, isJunk: true) with { Teacher = new(new(user), new(user)) });

    private static JunkSample Variant(MessageProfile message, int number, bool isJunk) =>
        new(new(Colleague.Tenant, new(7)), isJunk, [.. message.Features[2..], (uint)(9000 + number)])
        {
            Kind = isJunk ? LessonKind.Junk : LessonKind.NotJunk, At = number,
        };

    /// <summary>The model passes through its stored form, as on its way to a node.</summary>
    private static JunkModel Train(IEnumerable<JunkSample> more, SenderVolumes? volumes = null)
    {
        var model = JunkTraining.Train([.. Honest(), .. more], LessonsMin, volumes)!;
        return JunkModel.Read(model.Write())!.With(JunkContext.Read(model.Context.Write()));
    }

    private static bool IsFiled(JunkModel model, MessageProfile message, JunkReader reader) =>
        JunkScoring.Score(model, message, [reader])[0].Value >= 80;
}
