using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests the suggestions for records that the fake kernel reports.</summary>
public sealed partial class PolicyNodeTests
{
    private static readonly Ip Db = I("10.1.0.5");

    [Fact]
    public async Task Suggestion_for_a_host_asks_for_another_audit_of_its_masqueraded_clients()
    {
        await StartAuditedDatabase();
        var other = ImmutableDictionary<Ip, HostId>.Empty.Add(I("10.0.0.2"), Host('b'));
        Node.Context.Writers.OtherHosts.Current = other;
        Filters.Denials = [Audited("10.0.0.2", Db, "5432")];

        var result = await Run("policy suggest");

        Assert.Equal(["{from: \"10.0.0.2\", to: \"shop/db\", ports: [5432/tcp]}"], GetRules(result.Out));
        Assert.Contains("run 'policy suggest' again", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Suggestion_names_the_container_that_had_the_address_at_the_time()
    {
        await StartAuditedDatabase();
        await Join("backup", "10.1.0.9");
        var recorded = DateTimeOffset.UtcNow;
        await Run("policy allow shop/stranger shop/db");
        Assert.Equal(0, (await Run("endpoint rm backup")).Code);
        await Join("stranger", "10.1.0.9");
        Filters.Denials =
        [
            Audited("10.1.0.9", Db, "5432") with
            {
                Last = recorded,
            },
            Audited("10.1.0.9", I("192.0.2.1"), "22") with
            {
                Last = recorded.AddHours(-1),
            },
        ];

        var result = await Run("policy suggest");

        Assert.Equal(["{from: \"shop/backup\", to: \"shop/db\", ports: [5432/tcp]}"], GetRules(result.Out));
        Assert.Contains("not suggested: 10.1.0.9 192.0.2.1 22/tcp", result.Error, StringComparison.Ordinal);
        await Apply("policy apply", result.Out);
        Assert.Empty(GetRules((await Run("policy suggest")).Out));
    }

    [Fact]
    public async Task Suggestions_summarize_outside_addresses_and_explain_every_wider_rule()
    {
        await StartAuditedDatabase();
        var many = Enumerable.Range(1, DenialSummary.MaxAddresses + 1).ToList();
        Filters.Denials =
        [
            .. many.Select(n => Audited($"192.168.1.{n}", Db, "80")),
            .. many.Select(n => Audited($"{Db}", I($"{(n % 2 == 0 ? "203.0.113" : "198.51.100")}.{n}"), "443")),
            .. many.Select(n => Audited($"192.168.1.{n}", Db, "81")),
            Audited("0.0.0.0", Db, "81") with
            {
                Kind = DenialKind.Clients,
            },
            Audited("0.0.0.0", Db, "22") with
            {
                Kind = DenialKind.Clients,
            },
            Audited("192.0.2.7", Db, "tcp"),
            Audited("192.0.2.8", I("224.0.0.18"), "vrrp"),
            Audited("192.0.2.50", I("0.0.0.0"), "all") with
            {
                Kind = DenialKind.SourceAddress,
            },
            Audited("10.1.0.6", I("0.0.0.0"), "all") with
            {
                Kind = DenialKind.SourceAddress,
            },
        ];

        var result = await Run("policy suggest");

        Assert.Equal(
            [
                "{from: \"192.0.2.8\", to: \"shop/db\", ports: [vrrp]}",
                "{from: \"192.168.1.0/27\", to: \"shop/db\", ports: [80/tcp]}",
                "{from: \"any@outside\", to: \"shop/db\", ports: [81/tcp]}",
                "{from: \"shop/db\", as: \"192.0.2.50\"}",
                "{from: \"shop/db\", to: \"any@internet\", ports: [443/tcp]}",
            ],
            GetRules(result.Out)
        );
        string[] notes =
        [
            "192.168.1.0/27 stands for 17",
            "any@outside stands for 17",
            "any@internet stands for 17",
            "not suggested: any@outside shop/db 22/tcp",
            "not suggested: 192.0.2.7 shop/db tcp",
            "not suggested: shop/db --as 10.1.0.6",
        ];
        Assert.All(notes, note => Assert.Contains(note, result.Error, StringComparison.Ordinal));
        Assert.All(notes, note => Assert.Contains(note, result.Out, StringComparison.Ordinal));
        Assert.Equal(0, (await Apply("policy apply", result.Out)).Code);
        Assert.Empty(GetRules((await Run("policy suggest")).Out));

        var scopes = new AddressScopes(Node.Context.ReadModels.Policy.GetInput());

        // Records between containers come first, even if they are the oldest.
        var between = Audited("10.1.0.6", Db, "5432") with { Idle = TimeSpan.FromHours(1) };
        var scan = Enumerable.Range(1, DenialsReply.MaxDenials).Select(port => Audited("192.0.2.7", Db, $"{port}"));
        Assert.Contains(between, DenialsReply.Create([.. scan, between], scopes).Denials);
    }

    private static Denial Audited(string source, Ip destination, string port) =>
        new(I(source), destination, PortRange.Parse(port)!.Value, IsAudit: true, 1, TimeSpan.Zero);

    private static IEnumerable<string> GetRules(string yaml) =>
        yaml.Split('\n').Where(line => line.StartsWith("  - ", StringComparison.Ordinal)).Select(line => line[4..]);

    private async Task StartAuditedDatabase()
    {
        await Create("shop", "audit");
        await Join("db", $"{Db}");
    }

    private async Task Join(string name, string address)
    {
        var result = await Run($"endpoint join shop --netns {_api.Host.Container(name)} --name {name} --ip {address}");
        Assert.True(result.Code == 0, result.Error);
        var directory = Node.Context.Writers.Directory;
        await Eventually.True(() => directory.Current.FindByName(name).Any(e => e.IsJoined), $"{name} is listed");
    }
}
