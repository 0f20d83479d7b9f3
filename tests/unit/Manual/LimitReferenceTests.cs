extern alias cni;
extern alias ctl;
using System.Globalization;
using cni::IpvlanActors.Cni;
using ctl::IpvlanActors.Ctl.Yaml;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Manual;

/// <summary>Compares the table in <c>limits.md</c> with the constants.</summary>
public sealed class LimitReferenceTests
{
    private readonly string[] _lines = File.ReadAllLines(Path.Combine(Repository.Root, "host/manual/limits.md"));

    [Fact]
    public void Manual_lists_every_request_limit() =>
        Assert.All(typeof(InputLimits).GetFields(), field => AssertRow("", (int)field.GetRawConstantValue()!));

    [Theory]
    [InlineData("Configuration file", CredentialFile.MaxBytes >> 20)]
    [InlineData("assignments", HoconReader.MaxValues)]
    [InlineData("name of a setting", HoconReader.MaxNameLength)]
    [InlineData("list in one setting", SettingValue.MaxItems)]
    [InlineData("all substitutions", HoconSubstitutions.MaxExpandedLength)]
    [InlineData("chain of substitutions", HoconSubstitutions.MaxDepth)]
    [InlineData("Credentials", CredentialFile.MaxBytes >> 20)]
    [InlineData("Journal export", ExportFile.MaxMebibytes)]
    [InlineData("one event", ExportFile.MaxLineMebibytes)]
    [InlineData("keys and configuration", ArchiveFormat.MaxFileBytes >> 20)]
    [InlineData("YAML file", YamlText.MaxBytes >> 20)]
    [InlineData("keys and values", YamlLoader.MaxValues)]
    [InlineData("nesting", YamlLoader.MaxDepth)]
    [InlineData("skipped ones", DesiredNetworks.MaxNetworks)]
    [InlineData("IPAM plugin", BoundedInputReader.MaxMebibytes)]
    [InlineData("keys of an object", CniJsonExtensions.MaxKeys)]
    [InlineData("Published ports", PortList.MaxEntries)]
    [InlineData("mappings in a request", PortRules.MaxMappings)]
    [InlineData("overlaps", PortRules.MaxMentionedPorts)]
    [InlineData("rules in a cluster", RuleSet.MaxRules)]
    [InlineData("length of a cluster's rules", RuleSet.MaxLength)]
    [InlineData("HTTP request", (int)(ApiServer.MaxBodyBytes >> 20))]
    [InlineData("Request from Docker", (int)(BodyBudget.MaxTotalForLarge >> 20))]
    public void Manual_has_the_current_value_of_each_limit(string row, int limit) => AssertRow(row, limit);

    private void AssertRow(string row, int limit) =>
        Assert.Contains(_lines, line =>
            line.Contains(row, StringComparison.Ordinal)
            && line.Contains(string.Create(CultureInfo.InvariantCulture, $"| {limit:N0} "), StringComparison.Ordinal)
        );
}
