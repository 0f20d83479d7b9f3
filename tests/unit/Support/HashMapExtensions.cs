using IpvlanActors.Domain.Routes;

namespace IpvlanActors.Tests.Unit.Support;

public static class HashMapExtensions
{
    public static HashMap<TKey, T> ToHashMap<TItem, TKey, T>(
        this IEnumerable<TItem> items,
        Func<TItem, TKey> key,
        Func<TItem, T> value
    )
        where TKey : struct, IEquatable<TKey>
    {
        var map = HashMap<TKey, T>.Empty.ToBuilder();
        foreach (var item in items)
            map[key(item)] = value(item);
        return map.ToImmutable();
    }
}
