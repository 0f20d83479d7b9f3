using System.Globalization;

namespace IpvlanActors.Daemon.Checkup;

/// <summary>Reads files in /proc, /sys, /run and /etc. Tests substitute their own root directory.</summary>
internal sealed class MachineFiles(string root)
{
    public bool Exists(string path) => Path.Exists(At(path));

    /// <summary>Returns the first line, or null if the file is missing or unreadable.</summary>
    public string? Line(string path) => Lines(path) is [var first, ..] ? first : null;

    public long? Number(string path) =>
        long.TryParse(Line(path), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    public IReadOnlyList<string> Lines(string path)
    {
        try
        {
            return File.Exists(At(path)) ? File.ReadAllLines(At(path)) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Lists matching files, without the root directory prefix.</summary>
    public IEnumerable<string> Files(string folder, string pattern) =>
        Directory.Exists(At(folder))
            ? Directory.EnumerateFiles(At(folder), pattern).Select(f => folder + "/" + Path.GetFileName(f))
            : [];

    private string At(string path) => Path.Join(root, path);
}
