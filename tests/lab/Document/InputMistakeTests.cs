using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Tests how the programs report input that they cannot take as intended.</summary>
public class InputMistakeTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Apply_names_the_request_limit_instead_of_an_unreachable_daemon()
    {
        var file = Path.Combine(Host.Daemon.Data, "large.yaml");
        var networks = string.Concat(Enumerable.Range(0, 400).Select(n => $"  net{n}: {{labels: *labels}}\n"));
        await File.WriteAllTextAsync(file, $"x-labels: &labels {{a: {new string('v', 4000)}}}\nnetworks:\n{networks}");

        var result = await Host.Ctl.Run($"apply -f {file}");

        Assert.Equal(Support.Ctl.Refused, result.ExitCode);
        Assert.Contains("the limit is 1048576 (1 MiB)", result.Err, StringComparison.Ordinal);
    }
}
