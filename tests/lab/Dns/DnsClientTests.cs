using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dns;

/// <summary>Tests the common resolver implementations, with the daemon in its hardened systemd unit.</summary>
public sealed class DnsClientTests
{
    /// <summary>Each client prints the IPv4 address of the name in its argument.</summary>
    private const string BuildScript = """
        cd "$0"
        cat > libc.c << 'END'
        #include <arpa/inet.h>
        #include <netdb.h>
        #include <stdio.h>
        int main(int count, char **arguments) {
            struct hostent *host = gethostbyname(arguments[1]);
            return !host || puts(inet_ntoa(*(struct in_addr *)host->h_addr_list[0])) < 0;
        }
        END
        cat > ares.c << 'END'
        #include <sys/select.h>
        #include <ares.h>
        #include <arpa/inet.h>
        #include <netdb.h>
        #include <stdio.h>
        static void print(void *context, int status, int timeouts, struct hostent *host) {
            puts(status ? ares_strerror(status) : inet_ntoa(*(struct in_addr *)host->h_addr_list[0]));
        }
        int main(int count, char **arguments) {
            ares_channel channel;
            if (ares_init(&channel)) return 1;
            ares_gethostbyname(channel, arguments[1], AF_INET, print, NULL);
            for (;;) {
                fd_set readers = {0}, writers = {0};
                struct timeval timeout;
                int limit = ares_fds(channel, &readers, &writers);
                if (!limit) return 0;
                select(limit, &readers, &writers, NULL, ares_timeout(channel, NULL, &timeout));
                ares_process(channel, &readers, &writers);
            }
        }
        END
        cat > lookup.go << 'END'
        package main
        import ("context"; "net"; "os")
        func main() {
            addresses, err := (&net.Resolver{PreferGo: true}).LookupHost(context.Background(), os.Args[1])
            if err != nil { panic(err) }
            os.Stdout.WriteString(addresses[0] + "\n")
        }
        END
        cat > nginx << 'END'
        #!/bin/bash
        exec 3<> /dev/tcp/127.0.0.1/80 && printf 'GET /?name=%s HTTP/1.0\r\n\r\n' "$1" >&3
        sed -n 's/^X-Upstream: \(.*\):1\r$/\1/p' <&3
        END
        chmod +x nginx
        gcc -o glibc libc.c
        musl-gcc -static -o musl libc.c
        gcc -w -o c-ares ares.c -lcares
        GOCACHE=$PWD/cache GOPATH=$PWD/cache go build -o go lookup.go
        """;

    /// <summary>The container's first server refuses connections, and its second has a machine called db too.</summary>
    private const string TestScript = """
        systemctl daemon-reload
        systemctl start ipvland
        for name in lan web db; do ip netns add $name; done
        ip link add eth0 up type veth peer name eth0 netns lan
        ip -n lan -batch - <<< $'link set lo up\nlink set eth0 up\naddress add 10.9.0.1/24 dev eth0'
        ip -n lan address add 10.9.0.2/24 dev eth0
        ip netns exec lan dnsmasq -C /dev/null --pid-file= --no-resolv --no-hosts --bind-interfaces \
          --listen-address=10.9.0.1 --local=/#/ --host-record=www.example.test,10.9.0.2 --host-record=db.test,10.9.0.1
        ipvlanctl network create --subnet 10.9.0.0/24 -o parent=eth0 -o dns=on shop
        ipvlanctl endpoint join shop --netns db --name db --ip 10.9.0.10
        ipvlanctl endpoint join shop --netns web --name web --ip 10.9.0.11
        printf 'search test\nnameserver 10.9.0.2\nnameserver 10.9.0.1\n' > resolv.conf
        in_web() { ip netns exec web sh -c 'mount --bind resolv.conf /etc/resolv.conf && exec "$@"' - "$@"; }
        cat > nginx.conf << 'END'
        pid /trial/nginx.pid;
        events {}
        http {
          access_log off;
          resolver 10.9.0.1 valid=1s;
          server { location / { proxy_pass http://$arg_name:1; add_header X-Upstream $upstream_addr always; } }
        }
        END
        mkdir /var/lib/nginx
        in_web nginx -e /trial/nginx.log -c /trial/nginx.conf
        for client in glibc musl go c-ares nginx; do
          [ "$(in_web $CLIENTS/$client db)" = 10.9.0.10 ]
          [ "$(in_web $CLIENTS/$client www.example.test)" = 10.9.0.2 ]
        done
        systemctl stop ipvland
        for client in glibc musl go c-ares; do
          [ "$(in_web $CLIENTS/$client www.example.test)" = 10.9.0.2 ]
        done
        """;

    [SystemdClientsFact]
    [Trait("run", "full")]
    public async Task Glibc_musl_Go_c_ares_and_nginx_resolve_containers_and_external_names()
    {
        // The system that the script boots has an empty /tmp.
        var folder = Directory.CreateDirectory($"/var/tmp/dns-clients-{Guid.NewGuid():N}");
        try
        {
            (await Shell.Run("sh", ["-ec", BuildScript, folder.FullName], seconds: 120)).EnsureSuccess();
            await SystemdScript.AssertSucceeds($"CLIENTS={folder.FullName}\n{TestScript}");
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private sealed class SystemdClientsFactAttribute : FactAttribute
    {
        private static readonly string[] Files =
        [
            "/usr/bin/musl-gcc",
            "/usr/bin/go",
            "/usr/include/ares.h",
            "/usr/sbin/nginx",
        ];

        public SystemdClientsFactAttribute() =>
            Skip = (Environment.GetEnvironmentVariable("VMLAB") ?? Environment.GetEnvironmentVariable("UMLAB")) is null
                ? "needs a lab kernel. Set IPVLAND_LAB=uml."
                : new DnsCaptureFactAttribute(Files).Skip ?? SystemdScript.SkipReason;
    }
}
