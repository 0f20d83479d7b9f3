using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>Runs the daemon under systemd to verify that the unit's sandboxing permits everything it needs.</summary>
public sealed class SystemdTests
{
    private const string TestScript = """
        fails() { if "$@"; then exit 1; fi; }
        asked() { systemctl show --value --property "$1" ipvland; }
        printf '[Service]\nWatchdogSec=30\n' > /run/systemd/system/ipvland.service.d/watchdog.conf
        systemctl daemon-reload
        systemctl start ipvland
        ip link add eth0 type dummy
        ip link set eth0 up
        ip netns add web
        ipvlanctl network create --subnet=192.168.1.0/24 --subnet=2001:db8::/64 -o parent=eth0 db_net
        ipvlanctl network create --subnet=192.168.2.0/24 -o parent=eth0.20 vlan_net
        ipvlanctl endpoint join db_net --netns web --name web --ip 192.168.1.10

        : a container owned by another user can join from its own user namespace
        setpriv --reuid 1000 --regid 1000 --clear-groups unshare --user --net sleep 60 &
        until [ "$(readlink /proc/$!/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.1; done
        ipvlanctl endpoint join db_net --netns "pid:$!" --name other
        nsenter --net="/proc/$!/ns/net" ping -c 1 -W 2 192.168.1.10
        ipvlanctl endpoint rm other
        kill $!

        : a clean stop leaves a complete journal file, and the unit permits the address probe
        systemctl stop ipvland
        [ ! -s /var/lib/ipvland/journal.db-wal ]
        systemctl start ipvland
        ipvlanctl doctor --format json > findings || [ -s findings ]
        fails grep address-probe-failed findings
        ipvlanctl endpoint inspect web | grep joined
        ipvlanctl doctor | grep "supported links: ipvlan"
        ip netns del web
        while ipvlanctl endpoint ls | grep web; do sleep 0.1; done

        : the mounts of the service do not keep container namespaces alive
        fails grep nsfs "/proc/$(asked MainPID)/mountinfo"
        ipvlanctl network rm db_net
        ipvlanctl network rm vlan_net

        : a reload applies live settings, lists those that need a restart, and rejects an invalid configuration
        process=$(asked MainPID)
        printf 'ipvland.log.level = WARNING\nipvland.web.port = 7450\n' > /etc/ipvland/ipvland.conf
        systemctl reload ipvland
        [ "$(asked StatusText)" = "Restart required to apply ipvland.web.port" ]
        printf 'ipvland.log.level = LOUD\nipvland.web.prt = 7450\n' > /etc/ipvland/ipvland.conf
        fails systemctl reload ipvland
        fails ipvlanctl reload 2> mistakes
        grep LOUD mistakes
        grep web.prt mistakes
        rm /etc/ipvland/ipvland.conf
        kill -HUP "$process"
        while [ -n "$(asked StatusText)" ]; do sleep 0.1; done

        : the watchdog restarts a hung daemon but not a healthy one
        [ "$(asked MainPID) $(asked NRestarts)" = "$process 0" ]
        printf '[Service]\nWatchdogSec=2\n' > /run/systemd/system/ipvland.service.d/watchdog.conf
        systemctl daemon-reload
        systemctl restart ipvland
        kill -STOP "$(asked MainPID)"
        while [ "$(asked NRestarts)" = 0 ]; do sleep 0.2; done
        until ipvlanctl status; do sleep 0.2; done
        """;

    [SystemdFact]
    [Trait("run", "full")]
    public Task Daemon_works_under_its_hardened_systemd_unit() => SystemdScript.AssertSucceeds(TestScript);

    private sealed class SystemdFactAttribute : FactAttribute
    {
        public SystemdFactAttribute() =>
            Skip = Environment.GetEnvironmentVariable("UMLAB") is null
                ? "needs the lab kernel (User-Mode Linux)"
                : SystemdScript.SkipReason ?? Requires.GetSkipReason(Needs.Ipvlan | Needs.Vlan);
    }
}
