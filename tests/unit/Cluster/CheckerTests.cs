using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Lab.Cluster.Checking;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Cluster;

/// <summary>
/// Verifies that the system test's invariant checker detects every kind of violation and reports none for a valid run.
/// </summary>
public class CheckerTests
{
    private const string Block1 = "10.9.0.0/26";
    private const string Block2 = "10.9.0.64/26";

    private static readonly HostId HostC = Host('c');

    [Fact]
    public void Valid_run_has_no_violations() => Assert.Empty(Checker.Check(Sound()));

    [Fact]
    public void I1_detects_an_address_joined_on_a_second_host_before_leaving_the_first() =>
        Finds("I1", Sound(two: h2 => h2.Joined(20, "10.9.0.2", 7)), "10.9.0.2", "h1", "h2");

    [Fact]
    public void I1_allows_an_address_to_move_between_hosts() =>
        Assert.DoesNotContain(
            Checker.Check(Sound(h1 => h1.Removed(19, "10.9.0.2", 1), h2 => h2.Joined(20, "10.9.0.2", 7))),
            v => v.Invariant == "I1"
        );

    [Fact]
    public void I1_ignores_addresses_of_a_powered_off_host() =>
        Assert.DoesNotContain(Checker.Check(Sound(h1 => h1.PowerCut(19), h2 => h2.Joined(20, "10.9.0.2", 7))), v =>
            v.Invariant == "I1"
        );

    [Fact]
    public void I1_detects_an_unjournaled_address_in_two_kernels() =>
        Finds(
            "I1",
            With(Look("h1", containers: "10.9.0.99"), Look("h2", containers: "10.9.0.99")),
            "10.9.0.99",
            "h1",
            "h2"
        );

    [Fact]
    public void I1_ignores_events_inherited_from_a_cloned_disk()
    {
        var (h1, h2, h3) = Hosts();
        var copy = new Story("h4", HostB, "10.0.0.4").CopyOf(h2);
        Assert.Empty(Checker.Check(new([h1, h2, h3, copy.Told()], [])));
        Finds("I1", new([h1, h2, h3, copy.Joined(20, "10.9.0.66", 2).Told()], []), "10.9.0.66", "h2", "h4");
    }

    [Fact]
    public void I2_detects_a_claim_with_two_owners() =>
        Finds(
            "I2",
            Sound(h1 => h1.Released(10, Block2, 2).Claimed(11, Block2, HostC, 2)),
            Block2,
            "epoch 2",
            "h2 and h3"
        );

    [Fact]
    public void I2_detects_a_block_with_two_concurrent_owners() =>
        Finds("I2", Sound(h1 => h1.Claimed(11, "10.9.0.64/27", HostC, 3)), "10.9.0.64/27", "h3", "while h2");

    [Fact]
    public void I2_detects_a_claim_received_by_two_hosts() =>
        Finds("I2", Sound(two: h2 => h2.Received(11, Block1, 1)), Block1, "received by h1 and h2");

    [Fact]
    public void I2_detects_an_allocation_from_a_block_owned_by_another_host() =>
        Finds("I2", Sound(two: h2 => h2.Joined(20, "10.9.0.3", 7)), "h2 allocated 10.9.0.3", "h1");

    [Fact]
    public void I2_detects_an_allocation_from_a_forcibly_reclaimed_block() =>
        Finds(
            "I2",
            Sound(h1 => h1.Fenced(10, Block2, HostB, 3), h2 => h2.Joined(20, "10.9.0.67", 7)),
            "h2 allocated 10.9.0.67",
            "no host"
        );

    [Fact]
    public void Borrowed_address_routed_to_the_borrower_is_not_a_violation()
    {
        const string One = "10.9.0.9/32";
        var lent = Sound(
            h1 => h1.Lent(10, "10.9.0.9", HostA, HostB, 3),
            h2 => h2.Received(11, One, 3).Joined(12, "10.9.0.9", 7)
        );
        var rest = AtRest(
            Look("h1", $"{Block2} 10.0.0.2;{One} 10.0.0.2"),
            Look("h2", $"{Block1} 10.0.0.1"),
            Look("h3", $"{Block1} 10.0.0.1;{Block2} 10.0.0.2;{One} 10.0.0.2")
        );
        Assert.Empty(Checker.Check(lent with { Rounds = [rest] }));
    }

    [Fact]
    public void I2_detects_a_released_block_still_held_in_steady_state() =>
        Finds(
            "I2",
            Sound(h1 => h1.Released(30, Block2, 2)) with
            {
                Rounds = [AtRest(Look("h2"))],
            },
            "h2 holds",
            Block2,
            "no host"
        );

    [Fact]
    public void I3_detects_a_route_to_a_host_that_never_owned_the_prefix() =>
        Finds("I3", With(Look("h3", $"{Block1} 10.0.0.2")), Block1, "h2 has never owned");

    [Fact]
    public void I3_detects_a_route_to_an_unknown_host() =>
        Finds("I3", With(Look("h3", $"{Block1} 10.0.0.99")), "10.0.0.99", "no host");

    [Fact]
    public void I3_detects_a_route_that_reverts_to_an_older_claim()
    {
        var moved = Sound(h1 => h1.Released(30, Block2, 2).Claimed(31, Block2, HostC, 3));
        Finds(
            "I3",
            moved with
            {
                Rounds = [Round(40, Look("h1", $"{Block2} 10.0.0.3")), Round(50, Look("h1", $"{Block2} 10.0.0.2"))],
            },
            "epoch 2",
            "epoch 3"
        );
    }

    [Fact]
    public void I3_detects_a_route_to_a_previous_owner_in_steady_state()
    {
        var moved = Sound(h1 => h1.Released(30, Block2, 2).Claimed(31, Block2, HostC, 3));
        Finds(
            "I3",
            moved with
            {
                Rounds = [Round(40, Look("h1", $"{Block2} 10.0.0.2")) with { Settled = true }],
            },
            "h3's block"
        );
    }

    [Fact]
    public void I4_detects_a_route_for_a_locally_owned_block() =>
        Finds("I4", With(Look("h1", $"{Block1} 10.0.0.2")), "its own block");

    [Fact]
    public void I5_detects_a_stale_route_to_a_released_block()
    {
        var gone = Sound(
            h1 => h1.Released(30, Block2, 2),
            h2 => h2.Removed(28, "10.9.0.66", 2).Surrendered(29, Block2, 2)
        );
        Finds(
            "I5",
            gone with
            {
                Rounds =
                [
                    AtRest(
                        Look("h1", $"{Block2} 10.0.0.2"),
                        Look("h2", $"{Block1} 10.0.0.1"),
                        Look("h3", $"{Block1} 10.0.0.1")
                    ),
                ],
            },
            "stale route"
        );
    }

    [Fact]
    public void I6_detects_added_and_removed_foreign_kernel_objects()
    {
        Finds("I6", With(Look("h1") with { ForeignBefore = ["192.0.2.0/24 via 10.0.0.7"] }), "removed: 192.0.2.0/24");
        Finds("I6", With(Look("h1") with { Foreign = ["eth9: dummy"] }), "added: eth9");
    }

    [Fact]
    public void I7_detects_packet_loss_during_a_restart() =>
        Finds(
            "I7",
            Sound() with
            {
                Restarts =
                [
                    new("h2", Noon.AddSeconds(20), Noon.AddSeconds(27), "ping from 10.9.0.2 to 10.9.0.66", [4, 5], []),
                ],
            },
            "2 packets",
            "4, 5"
        );

    [Fact]
    public void I7_detects_a_valid_route_deleted_during_a_restart()
    {
        var flap = Sound() with
        {
            Restarts = [new("h1", Noon.AddSeconds(30), Noon.AddSeconds(37), "", [], ["h2"])],
            Rounds = [Round(20, Look("h1", $"{Block2} 10.0.0.2"))],
            KernelLog =
            [
                new("h1", Noon.AddSeconds(33), $"Deleted {Block2} via 10.0.0.2 dev eth0 proto 213 metric 4213"),
            ],
        };
        Finds("I7", flap, "deleted valid route", Block2);
    }

    [Fact]
    public void I8_detects_a_missing_route_in_steady_state() =>
        Finds(
            "I8",
            Sound() with
            {
                Rounds = [AtRest(Look("h1"), Look("h2", $"{Block1} 10.0.0.1"))],
            },
            "h1 has no route",
            Block2
        );

    [Fact]
    public void I8_detects_a_kernel_write_in_steady_state()
    {
        var quiet = Sound() with { QuietTimes = [new(Noon.AddSeconds(60), Noon.AddSeconds(70))] };
        Finds(
            "I8",
            quiet with
            {
                KernelLog = [new("h2", Noon.AddSeconds(65), $"{Block1} via 10.0.0.1 dev eth0 proto 213 metric 4213")],
            },
            "h2 wrote"
        );
        Assert.Empty(
            Checker.Check(
                quiet with
                {
                    KernelLog = [new("h2", Noon.AddSeconds(65), "192.0.2.0/24 via 10.0.0.7 dev eth0 proto static")],
                }
            )
        );
    }

    [Fact]
    public void I9_detects_invalid_input_that_is_journaled_applied_or_not_reported()
    {
        var refused = new Provocation("h1", "a join at 300.1.2.3", (9, 9), ("a", "a"), "address-invalid");
        Assert.Empty(Checker.Check(Sound() with { Provocations = [refused] }));
        Finds("I9", Sound() with { Provocations = [refused with { Events = (9, 10) }] }, "journaled");
        Finds("I9", Sound() with { Provocations = [refused with { Kernel = ("a", "b") }] }, "changed the kernel");
        Finds("I9", Sound() with { Provocations = [refused with { Told = "" }] }, "not reported");
    }

    [Fact]
    public void I10_detects_an_incompatible_host_that_participates_or_reports_no_error()
    {
        Finds("I10", Sound() with { Mismatches = [new("h4", "another protocol", Works: true, "hello")] }, "joined");
        Finds("I10", Sound() with { Mismatches = [new("h4", "another protocol", Works: false, "")] }, "not report");
    }

    [Fact]
    public void Checker_detects_an_acknowledged_operation_missing_from_all_journals()
    {
        var promise = new Acknowledgement("h1", Noon, Promise.EndpointJoined, Endpoint(1).Value);
        Assert.Empty(Checker.Check(Sound() with { Acknowledged = [promise] }));
        Finds("acknowledged", Sound() with { Acknowledged = [promise with { Id = Endpoint(99).Value }] }, "no journal");
        Finds(
            "acknowledged",
            Sound() with
            {
                Acknowledged = [promise with { What = Promise.EndpointRemoved }],
            },
            "no journal"
        );
    }

    /// <summary>
    /// Builds a valid run with one steady-state observation. h1 has the registry and one endpoint, h2 has another
    /// endpoint, and h3 has none.
    /// </summary>
    private static Evidence Sound(Func<Story, Story>? one = null, Func<Story, Story>? two = null)
    {
        var (h1, h2, h3) = Hosts(one, two);
        var rest = AtRest(
            Look("h1", $"{Block2} 10.0.0.2", "10.9.0.2"),
            Look("h2", $"{Block1} 10.0.0.1", "10.9.0.66"),
            Look("h3", $"{Block1} 10.0.0.1;{Block2} 10.0.0.2")
        );
        return new([h1, h2, h3], one is null && two is null ? [rest] : []);
    }

    private static (HostStory, HostStory, HostStory) Hosts(
        Func<Story, Story>? one = null,
        Func<Story, Story>? two = null
    )
    {
        var h1 = new Story("h1", HostA, "10.0.0.1")
            .Born()
            .Created()
            .Claimed(1, Block1, HostA, 1)
            .Received(1, Block1, 1)
            .Joined(2, "10.9.0.2", 1)
            .Claimed(3, Block2, HostB, 2);
        var h2 = new Story("h2", HostB, "10.0.0.2").Born().Received(3, Block2, 2).Joined(4, "10.9.0.66", 2);
        var h3 = new Story("h3", HostC, "10.0.0.3").Born();
        return ((one?.Invoke(h1) ?? h1).Told(), (two?.Invoke(h2) ?? h2).Told(), h3.Told());
    }

    private static Evidence With(params HostLook[] looks) => Sound() with { Rounds = [Round(20, looks)] };

    private static Round Round(double at, params HostLook[] looks) =>
        new(Noon.AddSeconds(at), Noon.AddSeconds(at + 1), Settled: false, [.. looks]);

    private static Round AtRest(params HostLook[] looks) => Round(50, looks) with { Settled = true };

    private static HostLook Look(string host, string routes = "", string containers = "") =>
        new(
            host,
            [
                .. routes
                    .Split(';', StringSplitOptions.RemoveEmptyEntries)
                    .Select(r => r.Split(' '))
                    .Select(r => new SeenRoute(P(r[0]), I(r[1]), "eth0")),
            ],
            [
                .. containers
                    .Split(';', StringSplitOptions.RemoveEmptyEntries)
                    .Select(c => new SeenAddress(I(c), $"c-{host}", "ipvland:9:1")),
            ],
            [],
            []
        );

    private static void Finds(string invariant, Evidence evidence, params string[] words)
    {
        var found = Checker.Check(evidence);
        Assert.True(
            found.Any(v =>
                v.Invariant == invariant && words.All(w => v.Evidence.Contains(w, StringComparison.Ordinal))
            ),
            $"No {invariant} violation containing {string.Join(", ", words)} among:\n{string.Join("\n", found)}"
        );
    }
}
