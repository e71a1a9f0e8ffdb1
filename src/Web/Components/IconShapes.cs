namespace MailCluster.Web.Components;

/// <summary>The icons of the console, as SVG paths that are stroked on a grid of 24 by 24 units.</summary>
internal static class IconShapes
{
    private const string Circle = "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0";
    private const string Envelope = "M5 5h14a2 2 0 0 1 2 2v10a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V7a2 2 0 0 1 2-2";

    public static string Of(string name) => name switch
    {
        "alias" => "M3 12h6l5-6h7M9 12l5 6h7M18 3l3 3-3 3M18 15l3 3-3 3",
        "back" => "M14 6l-6 6 6 6",
        "building" => "M5 21V4h10v17M15 10h4v11M3 21h18M9 8h2M9 12h2M9 16h2",
        "calendar" => "M4 6h16v14H4zM4 10h16M8 3v4M16 3v4",
        "certificate" => "M7 9a5 5 0 1 0 10 0a5 5 0 1 0-10 0M9 13l-1 8 4-2 4 2-1-8",
        "chart" => "M4 4v16h16M9 16v-4M13.5 16V7M18 16v-6",
        "check" => "M5 12.5l4.5 4.5L19 7.5",
        "clock" => Circle + "M12 7v5l3 2",
        "copy" => "M9 9h11v11H9zM5 15H4V4h11v1",
        "cross" => "M7 7l10 10M17 7L7 17",
        "device" => "M8 3h8a1 1 0 0 1 1 1v16a1 1 0 0 1-1 1H8a1 1 0 0 1-1-1V4a1 1 0 0 1 1-1M11 18h2",
        "download" => "M12 4v11M7.5 11l4.5 4.5 4.5-4.5M5 20h14",
        "filter" => "M4 5h16l-6 8v6l-4-2v-4z",
        "forward" => "M4 19v-3a6 6 0 0 1 6-6h10M15 5l5 5-5 5",
        "globe" => Circle + "M3 12h18M12 3c-5 5-5 13 0 18c5-5 5-13 0-18",
        "home" => "M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z",
        "info" => Circle + "M12 11v5M12 8v.01",
        "key" => "M3 15a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0M11 12l9-8M16.5 7.5l3 3",
        "list" => "M9 6h11M9 12h11M9 18h11M4.5 6h.01M4.5 12h.01M4.5 18h.01",
        "lock" => "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
        "logout" => "M10 4H5v16h5M10 12h10M16 8l4 4-4 4",
        "mail" => Envelope + "M4 7.5l8 5.5 8-5.5",
        "menu" => "M4 7h16M4 12h16M4 17h16",
        "plus" => "M12 5v14M5 12h14",
        "pulse" => "M3 12h4l3-7 4 14 3-7h4",
        "queue" => "M4 13l2-8h12l2 8v6H4zM4 13h5l1 2h4l1-2h5",
        "restore" => "M4.5 14a8 8 0 1 0 1-6.5M4 3.5V8h4.5",
        "search" => "M4 11a7 7 0 1 0 14 0a7 7 0 1 0-14 0M16 16l4.5 4.5",
        "send" => "M21 3L3 10l7.5 3.5L14 21zM10.5 13.5L21 3",
        "server" => "M4 4h16v6.5H4zM4 13.5h16V20H4zM8 7.25h.01M8 16.75h.01",
        "settings" => "M4 7h9M17 7h3M4 17h3M11 17h9M15 4.5v5M9 14.5v5",
        "shield" => "M12 3l8 3v6c0 4.5-3.5 7.5-8 9c-4.5-1.5-8-4.5-8-9V6zM9 12l2 2 4-4",
        "trash" => "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
        "upload" => "M12 16V5M7.5 9l4.5-4.5L16.5 9M5 20h14",
        "user" => "M8 8a4 4 0 1 0 8 0a4 4 0 1 0-8 0M4.5 20c1-6.5 14-6.5 15 0",
        "users" => "M5.5 8a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0M3 20c0-7 12-7 12 0M16 5c3 1 3 5 0 6M18 15c2 1 3 3 3 5",
        "warning" => "M12 4l9.5 16h-19zM12 10v4M12 17v.01",
        _ => throw new ArgumentOutOfRangeException(nameof(name), name, "There is no such icon."),
    };
}
