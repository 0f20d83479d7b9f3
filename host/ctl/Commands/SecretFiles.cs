using System.Text;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Ctl.Commands;

/// <summary>Reads and writes files that hold tokens and keys.</summary>
internal static class SecretFiles
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Passes the text of a file, or of standard input for <c>-</c>, to an action.</summary>
    public static Task<int> Read(Session session, string path, Func<string, Task<int>> action) =>
        ReadBytes(session, path, bytes => action(CredentialFile.Decode(bytes)));

    public static async Task<int> ReadBytes(Session session, string path, Func<byte[], Task<int>> action)
    {
        byte[]? bytes;
        try
        {
            await using var stream = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
            bytes = CredentialFile.Read(stream);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return session.ReportError(
                $"cannot read {path}. Check that the file exists and is readable",
                "file",
                ExitCode.Refused
            );
        }

        return bytes is null
            ? session.ReportError($"cannot read {path}: {CredentialFile.TooLarge}", "file", ExitCode.Refused)
            : await action(bytes);
    }

    /// <summary>Creates a new file that only its owner can read.</summary>
    public static FileStream Create(string path) =>
        new(
            path,
            new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = OwnerOnly,
            }
        );

    /// <summary>Creates files that only their owner can read. Never replaces a file with different content.</summary>
    public static int Write(Session session, string folder, params (string Name, string Text)[] contents)
    {
        var files = contents.Select(f => (Path: Path.Combine(folder, f.Name), Text: f.Text + "\n")).ToList();
        try
        {
            if (files.Find(f => File.Exists(f.Path) && CredentialFile.ReadText(f.Path) != f.Text).Path is { } other)
                return session.ReportError($"{other} already exists. Use another directory", "file", ExitCode.Refused);
            Directory.CreateDirectory(folder);
            foreach (var (path, text) in files.Where(f => !File.Exists(f.Path)))
            {
                using var file = Create(path);
                file.Write(Encoding.UTF8.GetBytes(text));
                file.Flush(flushToDisk: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return session.ReportError(
                $"cannot write to {folder}. Check its permissions and free space",
                "file",
                ExitCode.Refused
            );
        }

        return session.Print(session.Json ? "{}\n" : string.Concat(files.Select(f => f.Path + "\n")));
    }
}
