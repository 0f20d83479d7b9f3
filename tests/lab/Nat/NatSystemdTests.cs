using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Nat;

public sealed class NatSystemdTests
{
    private const string TestScript = """
        printf '[Service]\nTimeoutStartSec=infinity\n' > /run/systemd/system/ipvland.service.d/slow.conf
        systemctl daemon-reload
        systemctl start ipvland
        ip link add eth0 up type dummy
        ip netns add web
        ipvlanctl network create --subnet 10.9.0.0/24 --subnet fd09::/64 -o parent=eth0 -o nat=on -o dns=on web_net
        ipvlanctl endpoint join web_net --netns web --name web --publish 8080:80/udp
        nft list table inet ipvland | grep 'udp dport 8080'
        printf 'search test\nnameserver 10.9.0.254\n' > resolv.conf
        ip netns exec web sh -c 'mount --bind resolv.conf /etc/resolv.conf && getent ahostsv4 web.test' | grep 10.9.0.
        ipvlanctl endpoint rm web
        ipvlanctl network rm web_net
        while nft list table inet ipvland || ip link | grep ipvnat; do sleep 1; done
        iptables -P FORWARD DROP
        ipvlanctl network create --subnet 10.8.0.0/24 -o parent=eth0 -o nat=on late_net
        until iptables -S FORWARD | grep ipvnat; do sleep 1; done
        grep -x 213 /proc/sys/net/ipv4/conf/eth0/forwarding
        iptables -P FORWARD ACCEPT
        ipvlanctl network rm late_net
        """;

    [SystemdNatFact]
    public Task Hardened_unit_permits_the_NAT_table_and_the_capture_of_DNS_queries() =>
        SystemdScript.AssertSucceeds(TestScript);

    private sealed class SystemdNatFactAttribute : FactAttribute
    {
        public SystemdNatFactAttribute() =>
            Skip = (Environment.GetEnvironmentVariable("VMLAB") ?? Environment.GetEnvironmentVariable("UMLAB")) is null
                ? "needs a lab kernel. Run 'tests/run nat'."
                : NatFactAttribute.SkipReason ?? SystemdScript.SkipReason;
    }
}
