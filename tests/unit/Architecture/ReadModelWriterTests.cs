using System.Text.RegularExpressions;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Architecture;

/// <summary>Keeps each read model with one writer. If a test fails, send the model's owner a message.</summary>
public sealed class ReadModelWriterTests
{
    /// <summary>The files that derive the read-only views, or set initial values before the node starts.</summary>
    private static readonly string[] Wiring =
    [
        "ReadModels.cs",
        "PolicyState.cs",
        "RolloutState.cs",
        "NodeContext.cs",
        "PolicyFeature.cs",
    ];

    [Fact]
    public void Each_write_handle_is_used_in_only_one_file()
    {
        var uses = (
            from file in Repository.Files("*.cs", "actors/runtime").Concat(Repository.Files("*.cs", "host/daemon"))
            let name = Path.GetFileName(file)
            where !Wiring.Contains(name)
            from use in Regex.Matches(File.ReadAllText(file), @"\.Writers\b\s*\.?(\w*)")
            select (Handle: use.Groups[1].Value, File: name)
        )
            .Distinct()
            .ToLookup(use => use.Handle, use => use.File);

        Assert.NotEmpty(uses[nameof(ReadModelWriters.Catalogue)]);
        Assert.Empty(uses[""]); // These files pass on all handles.
        Assert.Empty(uses.Where(files => files.Count() > 1).Select(files => $"{files.Key}: {string.Join(' ', files)}"));
    }

    [Fact]
    public void Read_models_expose_no_write_handle() =>
        Assert.DoesNotContain(
            new[] { typeof(ReadModels), typeof(PolicyState), typeof(RolloutState) }.SelectMany(t => t.GetProperties()),
            p => p.PropertyType.Name == typeof(Latest<>).Name
        );
}
