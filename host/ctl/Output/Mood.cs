namespace IpvlanActors.Ctl.Output;

/// <summary>The severity of a state value, which determines its colour.</summary>
internal enum Mood
{
    None,
    Good,
    Doubtful,
    Bad,
}

internal static class Moods
{
    public static Mood Of(string word) =>
        word switch
        {
            "" or "-" => Mood.None,
            "ready" or "Up" or "own" or "accepted" or "installed" or "joined" or "live" or "ok" => Mood.Good,
            "rejected" or "fenced" or "conflict" or "withdrawn" or "missing" or "failed" or "error" => Mood.Bad,
            _ => Mood.Doubtful,
        };

    /// <summary>Colours text using the terminal's 16-colour palette, which suits its background.</summary>
    public static string Coloured(string text, Mood mood) =>
        mood switch
        {
            Mood.Good => $"\e[32m{text}\e[0m",
            Mood.Doubtful => $"\e[33m{text}\e[0m",
            Mood.Bad => $"\e[31m{text}\e[0m",
            _ => text,
        };
}
