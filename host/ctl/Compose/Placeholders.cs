namespace IpvlanActors.Ctl.Compose;

/// <summary>
/// Holds the container names of other hosts' services with empty containers that never run. A plain
/// <c>compose up</c> then fails before it starts anything.
/// </summary>
/// <param name="folder">A directory for temporary files.</param>
internal sealed class Placeholders(ComposeEngine engine, string project, string folder)
{
    private const string Image = "localhost/runs-elsewhere";
    private const int EmptyArchiveBytes = 1024;

    private string Label => $"ipvland.placeholder={project}";

    public async Task Set(IEnumerable<ComposeService> services)
    {
        List<string> wanted = [.. services.Select(s => s.ContainerName ?? $"{project}-{s.Name}-1")];
        var present = ComposeEngine.SplitLines(
            await engine.Read("ps", "--all", $"--filter=label={Label}", "--format={{.Names}}")
        );
        if (present.Except(wanted).ToList() is [_, ..] obsolete)
            await engine.Read(["rm", .. obsolete]);
        if (wanted.Except(present).ToList() is not [_, ..] missing)
            return;
        if (await engine.TryRead("image", "inspect", Image) is null)
        {
            var archive = Path.Combine(folder, "empty.tar");
            await File.WriteAllBytesAsync(archive, new byte[EmptyArchiveBytes]);
            await engine.Read(engine.IsPodman ? ["import", "--quiet", archive, Image] : ["import", archive, Image]);
        }

        // An unrelated container that has the name already serves the same purpose.
        await Task.WhenAll(
            missing.Select(async name =>
            {
                string[] create = ["create", $"--name={name}", $"--label={Label}", "--network=none", Image, "none"];
                if (await engine.TryRead(create) is null && await engine.TryRead("container", "inspect", name) is null)
                    await engine.Read(create);
            })
        );
    }
}
