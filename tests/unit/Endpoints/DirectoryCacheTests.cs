using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Directory;
using Xunit;

namespace IpvlanActors.Tests.Unit.Endpoints;

public sealed class DirectoryCacheTests : IDisposable
{
    private static readonly HostId[] Hosts = [.. Enumerable.Range(1, 20).Select(n => new HostId(new($"{n:x32}")))];

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-cache-").FullName;

    private string FilePath => Path.Join(_folder, "feeds");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Load_returns_the_last_save_and_the_file_stays_bounded()
    {
        var (random, cache, feeds) = (new Random(1), new DirectoryCache(_folder), new Dictionary<HostId, Feed>());
        for (var version = 1; version <= 400; version++)
        {
            var host = Hosts[random.Next(Hosts.Length)];
            if (version < 100 && random.Next(8) == 0)
                feeds.Remove(host);
            else
                feeds[host] = BuildFeed(host, version, endpoints: random.Next(40));
            cache.Save(feeds);
            if (version % 20 == 0)
                AssertStored(feeds, cache = new(_folder));
        }

        var length = new FileInfo(FilePath).Length;
        new DirectoryCache(_folder).Save(feeds);
        Assert.InRange(length, 1, 6 * new FileInfo(FilePath).Length);
    }

    [Fact]
    public void Change_of_one_host_writes_only_its_endpoints()
    {
        var (cache, feeds) = (new DirectoryCache(_folder), Hosts.ToDictionary(h => h, h => BuildFeed(h, 1, 3)));
        Assert.Equal(60, cache.Save(feeds));
        Assert.Equal(0, cache.Save(feeds));

        (cache = new(_folder)).Load(Hosts);
        feeds[Hosts[0]] = BuildFeed(Hosts[0], 2, endpoints: 4);

        Assert.Equal(4, cache.Save(feeds));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Damaged_record_is_ignored_and_does_not_hide_later_saves(bool isTruncated)
    {
        var (cache, first) = (new DirectoryCache(_folder), Hosts.ToDictionary(h => h, h => BuildFeed(h, 1, 3)));
        var second = new Dictionary<HostId, Feed>(first) { [Hosts[0]] = BuildFeed(Hosts[0], 2, endpoints: 4) };
        cache.Save(first);
        cache.Save(second);
        var bytes = File.ReadAllBytes(FilePath);
        bytes[^1] ^= 1;
        File.WriteAllBytes(FilePath, isTruncated ? bytes[..^5] : bytes);

        AssertStored(first, cache = new(_folder));
        cache.Save(second);

        AssertStored(second, new(_folder));
    }

    private static void AssertStored(Dictionary<HostId, Feed> expected, DirectoryCache cache)
    {
        var directory = cache.Load(Hosts);
        Assert.Equal(expected.Keys.Order(), directory.Hosts.Order());
        Assert.All(expected, feed => Assert.Equal(feed.Value.Digest, directory.FindFeed(feed.Key)!.Digest));
    }

    private static Feed BuildFeed(HostId host, int version, int endpoints) =>
        Feed.Start(
            new(1, version),
            [
                .. Enumerable
                    .Range(1, endpoints)
                    .Select(n => DirectoryItems.Put(DirectoryScene.Entry(host, n, $"10.0.0.{n}"))),
            ]
        );
}
