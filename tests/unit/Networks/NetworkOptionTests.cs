using System.Globalization;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Test cases are generated from the option list, so new options are covered automatically.</summary>
public class NetworkOptionTests
{
    private const string Host = "h1";

    public static TheoryData<string> Compared => [.. NetworkOptions.All.Where(o => o.MustMatch).Select(o => o.Key)];

    [Theory]
    [MemberData(nameof(Compared))]
    public void Value_that_differs_from_the_existing_network_is_refused(string key)
    {
        var option = NetworkOptions.All.Single(o => o.Key == key);
        foreach (var existing in Samples(option))
        {
            var network = Spec(CreateRequest(option, existing));
            foreach (var requested in Samples(option))
            {
                var differences = NetworkComparison.Compare(CreateRequest(option, requested), network, Host);
                if (requested == existing)
                    Assert.Empty(differences);
                else
                    Refused(RefusalCodes.NetworkDiffers, Assert.Single(differences), requested, existing);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Compared))]
    public void Value_that_differs_from_an_implicit_default_is_refused(string key)
    {
        var option = NetworkOptions.All.Single(o => o.Key == key);
        var plain = CreateRequestWithout(option);
        var value = Samples(option).First(v => v != option.GetValue(plain.Options) && v != "eth0");
        Refused(
            RefusalCodes.NetworkDiffers,
            Assert.Single(NetworkComparison.Compare(CreateRequest(option, value), Spec(plain), Host)),
            value
        );
    }

    [Fact]
    public void Comparison_resolves_defaults_that_depend_on_another_option()
    {
        var network = Spec("10.1.0.0/16", "parent=eth0 parent_in=container");
        Assert.Empty(NetworkComparison.Compare(Request(options: "default_route=no"), network, Host));
        Assert.Single(NetworkComparison.Compare(Request(options: "default_route=yes"), network, Host));
    }

    [Fact]
    public void Different_spellings_of_a_value_compare_equal()
    {
        var network = Spec("10.1.0.0/16", "parent=eth0 host_access=yes com.docker.network.driver.mtu=1400");
        var requested = Request(options: "host_access=true mtu=1400 ipvlan_mode=");
        Assert.Empty(NetworkComparison.Compare(requested, network, Host));
    }

    [Fact]
    public void Every_option_can_be_looked_up_by_each_of_its_names() =>
        Assert.All(NetworkOptions.All, o =>
            Assert.All(o.Aliases.Prepend(o.Key), name => Assert.Same(o, NetworkOptions.Find(name)))
        );

    [Fact]
    public void Documented_option_tables_are_up_to_date()
    {
        const string Page = "host/manual/networks.md";
        const string Columns = "| Description | Default | A later change |";
        Repository.AssertGeneratedTable(Page, $"| Option {Columns}", NetworkOptions.Common.Select(Row));
        Repository.AssertGeneratedTable(Page, $"| Advanced option {Columns}", NetworkOptions.Advanced.Select(Row));
    }

    private static string Row(NetworkOption option) =>
        $"| `{option.Usage.Replace("|", "`, `", StringComparison.Ordinal)}` | {option.Help} | {option.DefaultText} | "
        + $"{option.EffectText} |";

    /// <summary>Returns valid sample values for the option.</summary>
    private static string[] Samples(NetworkOption option) =>
        option switch
        {
            { Range: var (_, max) } => [Text(max), Text(max - 1)],
            { Key: "host_address" } => ["10.1.0.8", "10.1.0.9"],
            { Key: "service_address" } => ["10.1.0.8@web", "10.1.0.9@web"],
            { Key: "nat_allow" } => ["192.0.2.8", "192.0.2.0/24"],
            { Key: "com.docker.network.host_ipv4" } => ["192.0.2.8", "192.0.2.8,192.0.2.9"],
            { Values.IsEmpty: true } => ["eth1", "eth2"],
            _ => [.. option.Values],
        };

    private static NetworkRequest CreateRequest(NetworkOption option, string value)
    {
        var request = CreateRequestWithout(option);
        return request with
        {
            Options = request.Options.SetItem(option.Key.Replace("HOST", Host, StringComparison.Ordinal), value),
        };
    }

    private static NetworkRequest CreateRequestWithout(NetworkOption option) =>
        Request(
            option == NetworkOptions.Addresses ? "2001:db8::/64"
                : option == NetworkOptions.Addresses6 ? "10.1.0.0/16"
                : "10.1.0.0/16 2001:db8::/64",
            option == NetworkOptions.HostAddress ? "parent=eth0 host_access=true"
                : option.Key is "nat_allow" or "com.docker.network.host_ipv4" ? "parent=eth0 nat=only"
                : option == NetworkOptions.WithinRack || option == EncryptionOption.Option
                    ? "parent=eth0 ipvlan_mode=l3"
                : "parent=eth0"
        );

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
