namespace MailCluster.Actors.JunkControl;

/// <summary>The settings of the filters that learn from users. All of them are off by default.</summary>
internal sealed record JunkOptions
{
    public bool Classifies { get; init; }

    /// <summary>The classifier's score from which a message is junk.</summary>
    public int Threshold { get; init; } = 80;

    /// <summary>The classifier needs this many lessons of junk, and as many of wanted mail.</summary>
    public int LessonsMin { get; init; } = 100;

    /// <summary>The time during which a user can undo a move before it is learned.</summary>
    public TimeSpan LessonDelay { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A message that has been read is wanted if it is still in the inbox after this time.</summary>
    public TimeSpan WantedAfter { get; init; } = TimeSpan.FromDays(3);

    public bool TrustsCorrespondents { get; init; }

    /// <summary>The URL of rspamd's controller, which receives the lessons.</summary>
    public Uri? RspamdUrl { get; init; }

    public string? RspamdPasswordFile { get; init; }

    /// <summary>The address of rspamd's milter, which is added to every gateway listener.</summary>
    public string? RspamdMilter { get; init; }

    public bool Learns => Classifies || RspamdUrl is not null;

    /// <summary>How often the queue of lessons is read.</summary>
    public TimeSpan PollInterval => TimeSpan.FromSeconds(Math.Clamp(LessonDelay.TotalSeconds / 4, 1, 15));
}
