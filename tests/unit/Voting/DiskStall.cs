using IpvlanActors.Sqlite;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>Blocks a journal's writer until it is disposed.</summary>
internal sealed class DiskStall : IDisposable
{
    private readonly TaskCompletionSource _ended = new();
    private readonly SqliteDatabase _database;

    public DiskStall(string path)
    {
        _database = SqliteDatabase.Open(path);
        _ = _database.File.Write(new(null, 1, 0, _ => ((IAsyncResult)_ended.Task).AsyncWaitHandle.WaitOne(), default));
    }

    public void Dispose()
    {
        _ended.TrySetResult();
        _database.Dispose();
    }
}
