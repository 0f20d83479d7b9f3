using IpvlanActors.Domain.Discovery;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>
/// Keeps this host's discovered containers across restarts. Otherwise every proxy would drop their routes until the
/// runtime had reported them again. Each line has an endpoint's ID and its feed item in Base64.
/// </summary>
internal sealed class DiscoveryFile(string data)
{
    private readonly string _path = Path.Combine(data, "discovery");
    private List<string>? _saved;

    /// <summary>Skips a damaged line, whose container is listed again after its next inspection.</summary>
    public void Load(IContainerModels models)
    {
        var buffer = new byte[DiscoveredContainer.MaxBytes];
        foreach (var line in ReadLines())
        {
            if (
                line.Split(' ') is [var id, var item]
                && EndpointId.TryParse(id, out var endpoint)
                && Convert.TryFromBase64String(item, buffer, out var length)
            )
            {
                models.Discovery.Set(
                    endpoint,
                    DiscoveredContainer.Decode(buffer.AsSpan(0, length)),
                    models.View.Current
                );
            }
        }
    }

    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Save(IEnumerable<(DirectoryEntry Endpoint, DiscoveredContainer Container)> containers)
    {
        var lines = containers
            .Select(c => $"{c.Endpoint.Endpoint.Value} {Convert.ToBase64String(c.Container.Encode().Span)}")
            .ToList();
        if (_saved?.SequenceEqual(lines) == true)
            return;
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        };
        using (var writer = new StreamWriter(_path + ".new", options))
            lines.ForEach(writer.WriteLine);
        File.Move(_path + ".new", _path, overwrite: true);
        _saved = lines;
    }

    /// <summary>The file is only a cache, so a failure to read it must not keep the daemon from starting.</summary>
    private string[] ReadLines()
    {
        try
        {
            return File.Exists(_path) ? File.ReadAllLines(_path) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
