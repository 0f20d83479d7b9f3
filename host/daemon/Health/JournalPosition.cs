using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Reads the journal's last position for the status and the metrics, which must respond while the disk hangs. Even a
/// read blocks on a frozen file system, so it runs on a thread of its own, one at a time.
/// </summary>
internal sealed class JournalPosition
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly Func<long> _read;
    private Thread _reader;
    private long _last;

    public JournalPosition(string path)
        : this(() => SqliteJournalFile.MaxOrdering(path)) { }

    internal JournalPosition(Func<long> read)
    {
        _read = read;
        _reader = StartReader();
    }

    /// <summary>Returns the current position, or the last known one if the journal cannot be read promptly.</summary>
    public long Get()
    {
        Thread reader;
        lock (_lock)
            reader = _reader = _reader.IsAlive ? _reader : StartReader();
        reader.Join(ReadTimeout);
        return Volatile.Read(ref _last);
    }

    private Thread StartReader()
    {
        var thread = new Thread(Read) { IsBackground = true, Name = "journal-position" };
        thread.Start();
        return thread;
    }

    private void Read()
    {
        try
        {
            Volatile.Write(ref _last, _read());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The health conditions report a failing disk.
        }
    }
}
