using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// The keys, certificates and enrolment record in the data directory. Each file is replaced atomically, and the others
/// have no effect without the record.
/// </summary>
internal sealed class EnrolmentStore(string data)
{
    public const string FolderName = "cluster";

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public string Folder { get; } = Path.Combine(data, FolderName);

    public string RecordPath => Path.Combine(Folder, "enrolment.json");

    public string AuthorityPath => Path.Combine(Folder, "ca.pem");

    public string AuthorityKeyPath => Path.Combine(Folder, "ca.key");

    public string CertificatePath => Path.Combine(Folder, "host.pem");

    public string KeyPath => Path.Combine(Folder, "host.key");

    public string MergePath => Path.Combine(Folder, "merge.json");

    public bool HasAuthorityKey => File.Exists(AuthorityKeyPath);

    /// <summary>Sets aside the journal of a host that has left, so that it starts with a new identity.</summary>
    /// <remarks>Runs before the node starts. The record is deleted last, so an interrupted run is repeated.</remarks>
    public static void CompleteLeave(DaemonSettings settings)
    {
        var store = new EnrolmentStore(settings.Data);
        if (settings.ManualSetting is not null || store.Read() is not { HasLeft: true })
            return;
        var time = File.GetLastWriteTimeUtc(store.RecordPath).ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
        foreach (var suffix in ((string[])["-shm", "-wal", ""]).Where(s => File.Exists(settings.JournalPath + s)))
            DurableFile.Rename(settings.JournalPath + suffix, $"{settings.JournalPath}.before-leave-{time}{suffix}");
        File.Delete(store.AuthorityKeyPath);
        File.Delete(store.KeyPath);
        store.Clear();
    }

    /// <summary>Finishes an interrupted <see cref="ApplyMerge"/>. Runs before the node starts.</summary>
    public void CompleteMerge()
    {
        if (ReadMerge() is { } merge && File.ReadAllText(AuthorityPath).TrimEnd() == merge.Authority.TrimEnd())
            ApplyMerge(merge);
    }

    /// <summary>Replaces the credentials and seeds with those of another cluster. The CA is the commit point.</summary>
    public void ApplyMerge(PreparedMerge merge, Action<string>? crashPoint = null)
    {
        Write(AuthorityPath, merge.Authority);
        crashPoint?.Invoke("cluster-merge.authority-written");
        File.Delete(AuthorityKeyPath);
        Write(CertificatePath, merge.Certificate);
        if (Read() is { } record)
            Save(record with { IsFounder = false, Peers = merge.Hosts, KeyHolders = [] });
        File.Delete(MergePath);
    }

    /// <exception cref="ConfigException">The file is unreadable.</exception>
    public PreparedMerge? ReadMerge() =>
        File.Exists(MergePath)
            ? ReadJson(MergePath, EnrolmentJson.Default.PreparedMerge, "Delete it, and repeat the merge on this host.")
            : null;

    public void SaveMerge(PreparedMerge merge) =>
        Write(MergePath, JsonSerializer.Serialize(merge, EnrolmentJson.Default.PreparedMerge));

    /// <summary>Returns the record, or null if this host has not enrolled.</summary>
    /// <exception cref="ConfigException">The record is unreadable.</exception>
    public EnrolmentRecord? Read()
    {
        const string Advice = "Restore it from a backup, or delete it and run 'ipvlanctl cluster join' again.";
        if (!File.Exists(RecordPath))
            return null;
        var record = ReadJson(RecordPath, EnrolmentJson.Default.EnrolmentRecord, Advice);
        return IPAddress.TryParse(record?.Address, out _)
            ? record
            : throw new ConfigException($"{RecordPath} cannot be read: It has no address. {Advice}");
    }

    public void Save(EnrolmentRecord record) =>
        Write(RecordPath, JsonSerializer.Serialize(record, EnrolmentJson.Default.EnrolmentRecord));

    /// <summary>Returns all trusted CAs, of which there are several during a rotation.</summary>
    public X509Certificate2Collection LoadAuthorities()
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(AuthorityPath);
        return authorities;
    }

    /// <summary>Returns the CA that signs.</summary>
    public X509Certificate2 LoadAuthority() => X509Certificate2.CreateFromPem(File.ReadAllText(AuthorityPath));

    public X509Certificate2 LoadCertificate() => X509Certificate2.CreateFromPemFile(CertificatePath, KeyPath);

    public ECDsa LoadOrCreateKey()
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        if (File.Exists(KeyPath))
            key.ImportFromPem(File.ReadAllText(KeyPath));
        else
            Write(KeyPath, key.ExportPkcs8PrivateKeyPem());
        return key;
    }

    /// <summary>Deletes everything except the host's key, by which the registry recognises a retry.</summary>
    public void Clear()
    {
        string[] paths = [MergePath, RecordPath, AuthorityKeyPath, AuthorityPath, CertificatePath];
        foreach (var path in paths.Where(File.Exists))
            File.Delete(path);
    }

    public void Write(string path, string text)
    {
        var staged = path + ".new";
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path) ?? Folder, OwnerOnly | UnixFileMode.UserExecute);
            var options = new FileStreamOptions
            {
                Mode = FileMode.Create,
                Access = FileAccess.Write,
                Share = FileShare.ReadWrite,
                UnixCreateMode = OwnerOnly,
            };
            using var file = new FileStream(staged, options);
            file.Write(Encoding.UTF8.GetBytes(text.TrimEnd() + "\n"));
            file.Flush(flushToDisk: true);
            File.Move(staged, path, overwrite: true);
            file.Flush(flushToDisk: true); // Commits the rename on ext4, XFS and btrfs.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StoreWriteException(
                $"failed to write {path}: {e.Message.TrimEnd('.')}. Free space or repair the disk, then retry."
            );
        }
    }

    private static T? ReadJson<T>(string path, JsonTypeInfo<T> type, string advice)
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(path), type);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new ConfigException($"{path} cannot be read: {e.Message} {advice}");
        }
    }
}

/// <summary>A disk failure, which callers receive as <see cref="RefusalCodes.JournalFailed"/>.</summary>
internal sealed class StoreWriteException(string message) : IOException(message);

/// <summary>The stored result of <c>cluster init</c> or <c>cluster join</c>.</summary>
/// <param name="Name">The name in the host's certificate, which is kept if the machine is renamed.</param>
/// <param name="Interface">The link on which to find a new address if this one disappears.</param>
/// <param name="IsFounder">This host created the cluster, and runs the registry until another is promoted.</param>
/// <param name="Peers">A few other hosts as ADDRESS:PORT, used as seeds.</param>
/// <param name="KeyHolders">The hosts known to have the CA key. Empty unless this host has it.</param>
/// <param name="HasLeft">The host has left, and its cluster data must be set aside before the node starts.</param>
public sealed record EnrolmentRecord(
    string Name,
    string Address,
    string Interface,
    bool IsFounder,
    IReadOnlyList<string> Peers,
    IReadOnlyList<string> KeyHolders,
    bool HasLeft = false
)
{
    /// <summary>The address that the host left because it had disappeared, or null.</summary>
    public string? LostAddress { get; init; }

    /// <summary>The pins of the CAs that rotations have replaced, and that a restore must not bring back.</summary>
    public IReadOnlyList<string>? RetiredAuthorities { get; init; }
}
