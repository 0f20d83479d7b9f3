using System.Globalization;

namespace IpvlanActors.Daemon.Health;

/// <summary>Reads files in /proc, /sys, /run and /etc. Tests substitute their own root directory.</summary>
internal sealed class MachineFiles(string root)
{
    public bool Exists(string path) => Path.Exists(Resolve(path));

    /// <summary>Returns the first line, or null if the file is missing or unreadable.</summary>
    public string? ReadFirstLine(string path) => ReadLines(path) is [var first, ..] ? first : null;

    public long? ReadNumber(string path) =>
        long.TryParse(ReadFirstLine(path), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    public IReadOnlyList<string> ReadLines(string path)
    {
        try
        {
            return File.Exists(Resolve(path)) ? File.ReadAllLines(Resolve(path)) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Lists matching files, without the root directory prefix.</summary>
    public IEnumerable<string> ListFiles(string folder, string pattern) =>
        Directory.Exists(Resolve(folder))
            ? Directory.EnumerateFiles(Resolve(folder), pattern).Select(f => folder + "/" + Path.GetFileName(f))
            : [];

    /// <summary>Lists subdirectories, without the root directory prefix.</summary>
    public IEnumerable<string> ListDirectories(string folder) =>
        Directory.Exists(Resolve(folder))
            ? Directory.EnumerateDirectories(Resolve(folder)).Select(f => folder + "/" + Path.GetFileName(f))
            : [];

    private string Resolve(string path) => Path.Join(root, path);
}
