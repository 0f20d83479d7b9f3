using System.Globalization;

namespace IpvlanActors.Daemon.Jobs;

/// <summary>Keeps <see cref="AdoptedEndpoints"/> across restarts, as lines with an ID and a creation time.</summary>
internal sealed class AdoptionFile(IContainerModels models, string data)
{
    private readonly string _path = Path.Combine(data, "adopted");

    public Job Job => new("saving the list of adopted containers", Run);

    /// <summary>Skips a damaged line, which only costs a warning.</summary>
    public void Load()
    {
        foreach (var line in File.Exists(_path) ? File.ReadAllLines(_path) : [])
        {
            if (
                line.Split(' ') is [var id, var time]
                && EndpointId.TryParse(id, out var endpoint)
                && DateTimeOffset.TryParse(time, CultureInfo.InvariantCulture, out var created)
            )
            {
                models.Adopted.Add(endpoint, created);
            }
        }
    }

    public void Save()
    {
        var lines = models.Adopted.GetIncomplete(models.View.Current).Select(e => $"{e.Endpoint.Value} {e.Created:O}");
        if (!lines.Any())
        {
            File.Delete(_path);
            return;
        }

        File.WriteAllLines(_path + ".new", lines);
        File.Move(_path + ".new", _path, overwrite: true);
    }

    private async Task Run(CancellationToken stop)
    {
        Load();
        while (true)
        {
            var change = models.Adopted.NextChange;
            Save();
            await change.WaitAsync(stop);
        }
    }
}
