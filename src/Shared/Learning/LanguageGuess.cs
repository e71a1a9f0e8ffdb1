using System.Runtime.InteropServices;

namespace MailCluster.Shared.Learning;

/// <summary>
/// Sorts a text into a language by its script and its most common words. The classifier only counts lessons by the
/// result, so languages that are not listed share the number of their script. The numbers are stored.
/// </summary>
internal sealed class LanguageGuess
{
    /// <summary>Later words are ignored, because footers and quotations are often in another language.</summary>
    private const int WordsMax = 200;

    /// <summary>A language needs at least one of its common words in this many.</summary>
    private const int WordsPerHit = 25;

    private const int FirstScript = 1000;
    private const int Latin = 0;
    private const int Cyrillic = 0x0400;
    private const int Kana = 0x3040;
    private const int Han = 0x3400;
    private const int Hangul = 0xAC00;

    /// <summary>A language's number is its index plus 1, so add new ones at the end.</summary>
    private static readonly string[] CommonWords =
    [
        "the and you your of this that with are have be it from will not our please to for is we now here can my if",
        "der die und sie ihr ihre ihren nicht mit ist für wir ich bitte von das den zu auf ein eine du es bei",
        "le les vous votre vos pour dans est nous de la et des une du je pas sur que en un il au ne",
        "el los las su por para con de la que en es un una tu se del al no lo le sus",
        "il di che per non la della sono con un una tuo tua le del al ti se gli nel ho",
        "não você para com uma sua seu de do da em os que um ao por se na foi dos",
        "het een van uw voor niet wij ik de en is je op te met dat zijn naar of we om bij",
        "się nie jest na do że to dla od oraz czy jak aby za przez twój twoje po już",
        "och att är för på det som inte till din ditt du vi har med en av jag",
        "og at er for på det som ikke til din du vi har med en af av jeg",
        "ja on ei että ole jos voit tämä sinun kiitos myös tai kun olet",
        "se na je pro že jsme vám vaše váš si do to od nebo jste sa pre",
        "az és hogy nem egy is meg van ön vagy csak ezt már kérjük",
        "și şi în de la pentru este cu nu pe să care din sau dumneavoastră",
        "ve bir bu için ile de da olarak lütfen veya daha çok sayın değil",
        "yang dan untuk anda ini dengan di dari tidak kami akan ke atau",
        "của và bạn các có là không được cho để với này trong tôi",
        "на не вы мы по для это что если вам ваш вас как или от за из чтобы",
        "на не ви ми для це що якщо вам ваш вас як або від за та щоб до",
        "на не да се за от това че ако ви вашия са ще или към по",
    ];

    private static readonly Dictionary<string, int[]>.AlternateLookup<ReadOnlySpan<char>> Languages = CommonWords
        .SelectMany(static (words, index) => words.Split(' ').Select(word => (Word: word, Index: index)))
        .GroupBy(static each => each.Word, static each => each.Index)
        .ToDictionary(static each => each.Key, static each => each.ToArray(), StringComparer.OrdinalIgnoreCase)
        .GetAlternateLookup<ReadOnlySpan<char>>();

    private readonly int[] _hits = new int[CommonWords.Length];
    private readonly Dictionary<int, int> _scripts = [];
    private int _words;

    public int Language
    {
        get
        {
            // Links and brand names put Latin words into any text, and Japanese uses Han characters too.
            var script = _scripts.Where(each => each.Key != Latin && each.Value * 5 >= _words)
                .OrderByDescending(static each => (each.Key == Kana, each.Value)).FirstOrDefault().Key;
            var most = _hits.Max();
            return script is Latin or Cyrillic && most > 1 && most * WordsPerHit >= _words
                ? Array.IndexOf(_hits, most) + 1 : FirstScript + script;
        }
    }

    /// <param name="word">A word, or a character of a script that has no spaces.</param>
    public void Add(ReadOnlySpan<char> word)
    {
        if (_words == WordsMax || !char.IsLetter(word[0]))
        {
            return;
        }

        _words++;
        CollectionsMarshal.GetValueRefOrAddDefault(_scripts, ScriptOf(word[0]), out _)++;
        foreach (var index in Languages.TryGetValue(word, out var indexes) ? indexes : [])
        {
            _hits[index]++;
        }
    }

    /// <summary>Most other scripts lie within 128 code points of their own.</summary>
    private static int ScriptOf(int letter) => letter switch
    {
        < 0x0370 or (>= 0x1E00 and < 0x1F00) => Latin,
        >= Cyrillic and < 0x0530 => Cyrillic,
        >= Kana and < 0x3100 => Kana,
        >= Han and < 0xA000 => Han,
        >= Hangul and < 0xD7B0 => Hangul,
        _ => letter & ~127,
    };
}
