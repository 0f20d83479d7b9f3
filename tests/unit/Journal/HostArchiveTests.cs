using System.IO.Compression;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Journal;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

/// <summary>Tests <c>journal backup --all</c> and its restore, starting from an archive of version 1.2.</summary>
public sealed class HostArchiveTests : IDisposable
{
    private const int Sector = 512;
    private const UnixFileMode GroupReads = UnixFileMode.UserRead | UnixFileMode.GroupRead;

    private static readonly string Released = Path.Combine(
        Repository.Root,
        "tests/unit/Journal/Released/849d3a2-h3.tar.gz"
    );

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-archive-").FullName;
    private readonly List<string> _notes = [];

    public HostArchiveTests()
    {
        Open("etc").Restore(Released, At("data"));
        Directory.CreateDirectory(
            At("etc/secrets"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );
        File.WriteAllText(At("etc/secrets/token"), "secret");
        File.SetUnixFileMode(At("etc/secrets/token"), GroupReads);
        File.WriteAllText(At("etc/empty"), "");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Backup_into_the_configuration_omits_archives_and_restores_owners_and_modes()
    {
        if (Environment.IsPrivilegedProcess)
            FileOwners.Change(At("etc/secrets/token"), 1, 2);
        var first = Open("etc").Create(At("data"), At("etc/first.tar"));

        var second = Open("etc").Create(At("data"), At("etc/secrets/second.tar"));
        Open("new").Restore(second.File, At("new-data"));

        Assert.Equal(first.Bytes, second.Bytes);
        Assert.Contains("first.tar", Assert.Single(_notes), StringComparison.Ordinal);
        foreach (var name in new[] { "secrets", "secrets/token", "empty" })
        {
            var (before, after) = (
                ArchiveFormat.Capture(At($"etc/{name}"), "a"),
                ArchiveFormat.Capture(At($"new/{name}"), "a")
            );
            Assert.Equal((before.Mode, before.Uid, before.Gid), (after.Mode, after.Uid, after.Gid));
        }

        Assert.Equal("secret", await File.ReadAllTextAsync(At("new/secrets/token")));
    }

    [Fact]
    public void Backup_of_a_huge_configuration_is_refused()
    {
        using (var file = File.Create(At("etc/huge")))
            file.SetLength(ArchiveFormat.MaxFileBytes);

        var failure = Assert.Throws<IOException>(() => Open("etc").Create(At("data"), At("host.tar")));

        Assert.Contains(
            "huge takes the keys and the configuration past 64 MiB",
            failure.Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Every_truncation_and_every_zeroed_sector_is_refused(bool isOld)
    {
        var whole = ReadArchive(isOld);

        for (var start = 0; start < whole.Length; start += Sector)
        {
            AssertRefused(whole[..start]);
            AssertRefused(whole[..(start + 1 + (start / Sector % (Sector - 1)))]);
            if (whole.AsSpan(start, Sector).ContainsAnyExcept((byte)0))
                AssertRefused([.. whole[..start], .. new byte[Sector], .. whole[(start + Sector)..]]);
        }
    }

    [Fact]
    public void Changed_byte_is_refused_or_has_no_effect()
    {
        var whole = ReadArchive(isOld: false);
        var (expected, random, refused) = (Extract(whole), new Random(1), 0);
        var used = Enumerable.Range(0, whole.Length).Where(i => whole[i] != 0).ToArray();
        var headers = used.Where(i => i < 3 * Sector || i > whole.Length - (60 * Sector)).ToArray();

        foreach (var position in random.GetItems(headers, 500).Concat(random.GetItems(used, 50)))
        {
            byte[] changed = [.. whole];
            changed[position] ^= (byte)random.Next(1, 256);
            try
            {
                Assert.Equal(expected, Extract(changed));
            }
            catch (IOException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, 300, 550);
    }

    [Fact]
    public void Data_directory_of_an_old_archive_needs_confirmation()
    {
        var failure = Assert.Throws<IOException>(() => Open("new").Restore(Released, data: null));

        Assert.Contains("Specify the directory with --data", failure.Message, StringComparison.Ordinal);
        Assert.False(Path.Exists(At("new")));
    }

    [Fact]
    public void Compressed_journal_is_refused_with_advice()
    {
        var journal = Released.Replace(".tar.gz", ".db.gz", StringComparison.Ordinal);

        var failure = Assert.Throws<IOException>(() => Open("new").Restore(journal, At("new-data")));

        Assert.Contains("gunzip", failure.Message, StringComparison.Ordinal);
    }

    private string At(string name) => Path.Combine(_folder, name);

    private HostArchive Open(string configuration) =>
        new(At(configuration), _notes.Add, new Progress<JournalProgress>());

    private byte[] ReadArchive(bool isOld)
    {
        if (!isOld)
            return File.ReadAllBytes(Open("etc").Create(At("data"), At("host.tar")).File);
        using var source = new GZipStream(File.OpenRead(Released), CompressionMode.Decompress);
        using var unpacked = new MemoryStream();
        source.CopyTo(unpacked);
        return unpacked.ToArray();
    }

    private void AssertRefused(byte[] archive) =>
        Assert.Contains(
            "Nothing was changed",
            Assert.Throws<IOException>(() => Extract(archive)).Message,
            StringComparison.Ordinal
        );

    /// <returns>Everything that a restore would use.</returns>
    private List<string> Extract(byte[] archive)
    {
        var staging = Directory.CreateDirectory(At("staging"));
        try
        {
            File.WriteAllBytes(At("copy.tar"), archive);
            var content = ArchiveFormat.Extract(At("copy.tar"), staging.FullName);
            return
            [
                content.Data,
                .. content.Entries.Select(e => $"{e.Name} {e.Mode} {e.Uid} {e.Gid}"),
                .. staging
                    .EnumerateFiles("*", SearchOption.AllDirectories)
                    .Select(file => Convert.ToBase64String(File.ReadAllBytes(file.FullName)))
                    .Order(StringComparer.Ordinal),
            ];
        }
        finally
        {
            staging.Delete(recursive: true);
        }
    }
}
