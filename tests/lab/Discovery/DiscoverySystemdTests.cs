using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Discovery;

public sealed class DiscoverySystemdTests
{
    /// <summary>The file <c>hold</c> keeps the next process from starting until a request is waiting.</summary>
    private const string TestScript = """
        cat > /run/systemd/system/ipvland.service.d/hold.conf << 'END'
        [Service]
        TimeoutStartSec=infinity
        ExecStartPre=/bin/sh -c 'while [ -e /run/hold ]; do sleep 0.2; done'
        END
        echo 'ipvland.discovery.group = daemon' > /etc/ipvland/ipvland.conf
        trap 'rm /etc/ipvland/ipvland.conf; journalctl -u ipvland -n 40 || true' EXIT
        systemctl daemon-reload
        systemctl start ipvland
        socket=/run/ipvland-discovery/docker.sock
        request() { curl -fsS --unix-socket $socket http://docker/networks | grep web_net; }
        ip link add eth0 up type dummy
        [ ! -e $socket ]
        ipvlanctl network create --subnet 10.9.0.0/24 -o parent=eth0 -o discovery=on web_net
        until request; do sleep 0.2; done
        [ "$(systemctl show -P NFileDescriptorStore ipvland)" = 1 ]
        for command in 'restart --no-block' 'kill -s KILL' 'restart --no-block'; do
          touch /run/hold
          systemctl $command ipvland
          until systemctl show -P SubState ipvland | grep -x start-pre; do sleep 0.2; done
          request &
          until [ "$(grep -c $socket /proc/net/unix)" = 2 ]; do kill -0 $!; sleep 0.2; done
          rm /run/hold
          wait $!
        done
        [ "$(stat -c '%G %a' $socket)" = 'daemon 660' ]
        systemctl stop ipvland
        systemctl start ipvland
        until request; do sleep 0.2; done
        """;

    [SystemdFact]
    [Trait("run", "full")]
    public Task Request_during_a_restart_of_the_unit_waits_and_succeeds() => SystemdScript.AssertSucceeds(TestScript);

    private sealed class SystemdFactAttribute : FactAttribute
    {
        public SystemdFactAttribute() =>
            Skip = Environment.GetEnvironmentVariable("UMLAB") is null
                ? "needs a lab kernel. Set IPVLAND_LAB=uml."
                : Machine.GetSkipReason("curl") ?? SystemdScript.SkipReason;
    }
}
