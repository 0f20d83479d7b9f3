extern alias cni;
extern alias ctl;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Verifies that a configuration is either accepted in full or rejected with a reason.</summary>
public sealed class ConfigurationTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void Packaged_daemon_names_the_installed_reference_file()
    {
        var usr = Directory.CreateTempSubdirectory();
        var (programs, data) = (usr.CreateSubdirectory("libexec/ipvland"), usr.CreateSubdirectory("lib/ipvland"));
        var installed = Path.Combine(data.FullName, "reference.conf");
        File.WriteAllText(installed, "");

        var found = HoconFiles.FindReferenceFile(programs.FullName);

        usr.Delete(recursive: true);
        Assert.Equal(installed, found);
    }

    [Theory]
    [InlineData("ipvland.cluster.prot = 5", "unknown setting ipvland.cluster.prot")]
    [InlineData("cluster.port = 5", "unknown setting cluster.port. Did you mean ipvland.cluster.port?")]
    [InlineData("ipvlan { cluster.port = 5 }", "unknown setting ipvlan.cluster.port")]
    [InlineData("ipvland {\n  cluster {\n    port = 5\n", "opened on line 2")]
    [InlineData("ipvland.cluster.seeds = [\"10.0.0.1:4053\",", "opened on line 1")]
    [InlineData("ipvland.host.name = \"h1", "opened on line 1")]
    [InlineData("include \"/nope.conf\"", "'include' is not supported")]
    [InlineData("ipvland.addresses.cooldown = 5 bananas", "ipvland.addresses.cooldown = 5 bananas must be a duration")]
    [InlineData("ipvland.cluster.registry = maybe", "ipvland.cluster.registry = maybe must be auto, true or false")]
    [InlineData("ipvland.docker.auto-create = maybe", "ipvland.docker.auto-create = maybe must be true or false")]
    [InlineData("ipvland.host.name = [h1]", "ipvland.host.name must be a single value")]
    [InlineData("ipvland.data = null", "ipvland.data must be a single value")]
    [InlineData("ipvland.data = \"\"", "is empty. Specify a directory")]
    [InlineData("ipvland.host.name = ${}", ":1: empty substitution")]
    [InlineData("\nipvland.host.name = ${ }", ":2: empty substitution")]
    public void Invalid_or_ineffective_configuration_is_rejected(string text, string expectedMessage)
    {
        File.WriteAllText(_file, text);
        Assert.Contains(
            expectedMessage,
            Assert.Throws<ConfigException>(() => Read([])).Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// Settings that the invalid-value test skips. Most accept any string. The API port is ignored without a bind
    /// address, and the TLS files fail earlier as missing.
    /// </summary>
    private static readonly string[] UnvalidatedSettings =
    [
        "ipvland.host.name",
        "ipvland.data",
        "ipvland.cluster.advertise",
        "ipvland.cluster.join-file",
        "ipvland.api.socket",
        "ipvland.discovery.socket",
        "ipvland.docker.socket",
        "ipvland.docker.api",
        "ipvland.kubernetes.credentials",
        "ipvland.api.tcp.port",
        "ipvland.security.tls.certificate",
        "ipvland.security.tls.key",
    ];

    public static TheoryData<string> ValidatedSettings =>
        [.. SettingCatalog.All.Select(s => s.Name).Except(UnvalidatedSettings)];

    [Theory]
    [MemberData(nameof(ValidatedSettings))]
    public void Invalid_value_error_includes_the_location_and_full_setting_name(string setting)
    {
        File.WriteAllText(_file, $"{setting} = \"?\"");
        var problem = Assert.Single(ConfigCheck.FindProblems(_file, new Dictionary<string, string>()));
        Assert.StartsWith($"{_file}:1: {setting}", problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ipvland.cluster.probe.interval = 10ms", "interval = 10ms must be between 0.05 s and 60 s")]
    [InlineData("ipvland.cluster.port = 65536", "port = 65536 must be a number from 0 to 65535")]
    [InlineData("ipvland.log.level = loud", "ipvland.log.level = loud must be one of DEBUG, INFO, WARNING, ERROR")]
    [InlineData("ipvland.docker.socket = \"\"", "ipvland.docker.socket =  is empty")]
    [InlineData("ipvland.cluster.seeds = [\"fd00::1:4053\"]", "invalid seed 'fd00::1:4053'. Use ADDRESS:PORT")]
    [InlineData("ipvland.fabric.between-racks = vpn", "between-racks = vpn must be one of off, tunnel, routed")]
    public void Invalid_value_error_describes_the_allowed_values(string text, string expectedMessage)
    {
        File.WriteAllText(_file, text);
        Assert.Contains(
            expectedMessage,
            Assert.Throws<ConfigException>(() => Read([])).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Cooldowns_of_addresses_and_blocks_are_read()
    {
        File.WriteAllText(_file, "ipvland.addresses { cooldown = 5s, block-cooldown = 2m }");
        var read = Read([]);
        Assert.Equal((5, 120), (read.AddressCooldown.TotalSeconds, read.BlockCooldown.TotalSeconds));
    }

    [Fact]
    public void CLI_and_CNI_plugin_use_the_default_socket_of_the_daemon()
    {
        var socket = SettingValues.Defaults.Get(ApiKeys.Socket);
        Assert.Equal(ctl::IpvlanActors.Ctl.Line.GlobalOptions.DefaultSocket, socket);
        Assert.Equal(cni::IpvlanActors.Cni.Configuration.DefaultSocket, socket);
    }

    [Theory]
    [InlineData("ipvland { # a { comment\n  host.name = \"h{1\" // and }\n}", "h{1")]
    [InlineData("ipvland.host.name = \"\"\"h[\n1\"\"\"", "h[\n1")]
    [InlineData("", "")]
    public void Brackets_in_strings_and_comments_are_not_parsed_as_syntax(string text, string name)
    {
        File.WriteAllText(_file, text);
        Assert.Equal(name.Length > 0 ? name : Environment.MachineName, Read([]).HostName);
    }

    /// <summary>Syntax variants from the HOCON specification, and those that editors and other tools produce.</summary>
    public static TheoryData<string> SyntaxVariants =>
        [
            "ipvland { host { name = h1 }, docker.enabled = off, cluster.port = 5 }",
            """{"ipvland": {"host": {"name": "h1"}, "docker": {"enabled": "off"}, "cluster": {"port": 5}}}""",
            "\uFEFFipvland {\r\n\thost.name : h1\r\n\tdocker { enabled = off },\r\n\tcluster {port=5}\r\n}\r\n",
            """
                // who
                ipvland.host.name = h1 // this
                ipvland { docker = { enabled = off } # that
                cluster
                { port : 5 } }
                """,
            """
                ipvland.cluster.port = 4
                ipvland.host.name = "h"1
                ipvland { docker.enabled = off, cluster.port = 5 }
                """,
        ];

    [Theory]
    [MemberData(nameof(SyntaxVariants))]
    public void All_HOCON_syntax_variants_are_accepted(string text)
    {
        File.WriteAllText(_file, text);
        var settings = Read([]);
        Assert.Equal(("h1", false, 5), (settings.HostName, settings.Docker.IsEnabled, settings.Port));
    }

    [Theory]
    [InlineData("ipvland.host.name = h${ipvland.cluster.port}\nipvland.cluster.port = 5", "h5")]
    [InlineData("ipvland.host.name = ${?IPVLAND_NOBODY_SETS_THIS}h6", "h6")]
    public void A_setting_may_refer_to_another(string text, string name)
    {
        File.WriteAllText(_file, text);
        Assert.Equal(name, Read([]).HostName);
    }

    [Fact]
    public void All_errors_are_reported_together_with_their_locations()
    {
        File.WriteAllText(
            _file,
            """
            ipvland {
              cluster { port = 70000, prot = 5 }
              log.level = loud
              addresses.cooldown = soon
            }
            """
        );
        var problems = ConfigCheck.FindProblems(
            _file,
            new Dictionary<string, string> { ["IPVLAND_WEB_PORT"] = "http" }
        );
        Assert.Equal(
            [
                $"{_file}:2: ipvland.cluster.port = 70000 must be a number from 0 to 65535.",
                $"{_file}:2: unknown setting ipvland.cluster.prot. See hocon/reference.conf for all settings.",
                $"{_file}:3: ipvland.log.level = loud must be one of DEBUG, INFO, WARNING, ERROR.",
                $"{_file}:4: ipvland.addresses.cooldown = soon must be a duration, such as 30s, 500ms or 5m.",
                "IPVLAND_WEB_PORT: ipvland.web.port = http must be a number from 0 to 65535.",
            ],
            problems.Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void Missing_TLS_file_neither_causes_nor_hides_other_errors()
    {
        File.WriteAllText(
            _file,
            $$"""
            ipvland.security.tls { ca = /none, certificate = "{{_file}}", key = "{{_file}}" }
            ipvland.cluster.bind = 10.0.0.1
            ipvland.log.format = xml
            """
        );
        Assert.Equal(
            [
                $"{_file}:1: ipvland.security.tls.ca = /none: file not found. Create it with 'ipvland certs'.",
                $"{_file}:3: ipvland.log.format = xml must be one of text, json.",
            ],
            ConfigCheck.FindProblems(_file, new Dictionary<string, string>())
        );
        Assert.Equal(2, ConfigCheck.Run(_file, new Dictionary<string, string>(), TextWriter.Null, TextWriter.Null));
    }

    [Fact]
    public void Options_override_the_environment_which_overrides_the_file()
    {
        File.WriteAllText(_file, "ipvland { data = /file, api.socket = /file.sock }");
        var environment = new Dictionary<string, string> { ["IPVLAND_DATA"] = "/variable" };
        Assert.Equal("/file", Read([]).Data);
        Assert.Equal("/variable", Read(environment).Data);
        var settings = DaemonSettings.Read(HoconFiles.Load(_file, environment), "/option", "/option.sock");
        Assert.Equal(("/option", "/option.sock"), (settings.Data, settings.Socket));
    }

    [Fact]
    public void Whitespace_around_values_is_ignored()
    {
        File.WriteAllText(_file, """ipvland.cluster { port = " 5", seeds = [" 10.0.0.1:4053 "] }""");
        var settings = Read(new() { ["IPVLAND_HOST_NAME"] = "h1\n" });
        Assert.Equal((5, "10.0.0.1:4053", "h1"), (settings.Port, Assert.Single(settings.Seeds), settings.HostName));
    }

    [Fact]
    public void Substitution_falls_back_to_the_environment()
    {
        File.WriteAllText(_file, "ipvland.host.name = ${PATH}");
        Assert.Equal(Environment.GetEnvironmentVariable("PATH"), Read([]).HostName);
    }

    [Fact]
    public void Effective_settings_are_shown_with_their_origin_and_without_passwords()
    {
        File.WriteAllText(
            _file,
            """
            ipvland.host.name = h1
            ipvland.registry { journal = postgresql, connection-string = "Host=db1;Password=secret;Database=x" }
            """
        );
        using var output = new StringWriter();
        var environment = new Dictionary<string, string> { ["IPVLAND_CLUSTER_PORT"] = "5" };
        Assert.Equal(0, ConfigCheck.Run(_file, environment, output, TextWriter.Null));
        Assert.Matches($"ipvland.host.name = \"h1\" +# {_file}:1\n", output.ToString());
        Assert.Matches("ipvland.cluster.port = \"5\" +# IPVLAND_CLUSTER_PORT\n", output.ToString());
        Assert.Contains("Host=db1;Password=...;Database=x", output.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Misspelt_environment_variable_is_rejected_and_an_unrelated_one_is_ignored()
    {
        Assert.Contains(
            "IPVLAND_CLUSTER_PROT",
            Assert.Throws<ConfigException>(() => Read(new() { ["IPVLAND_CLUSTER_PROT"] = "5" })).Message,
            StringComparison.Ordinal
        );
        Assert.Equal(5, Read(new() { ["IPVLAND_CLUSTER_PORT"] = "5", ["IPVLAND_SCHEDULE"] = "x" }).Port);
    }

    [Fact]
    public void Seeds_accept_a_list_or_a_comma_separated_string()
    {
        string[] seeds = ["10.0.0.1:4053", "10.0.0.2:4053"];
        File.WriteAllText(_file, "ipvland.cluster.seeds = [\"10.0.0.1:4053\", \"10.0.0.2:4053\"]");
        Assert.Equal(seeds, Read([]).Seeds);
        Assert.Empty(Read(new() { ["IPVLAND_CLUSTER_SEEDS"] = "" }).Seeds);
        File.WriteAllText(_file, "ipvland.cluster.seeds = \"10.0.0.1:4053, 10.0.0.2:4053\"");
        Assert.Equal(seeds, Read([]).Seeds);
        File.WriteAllText(_file, "");
        Assert.Equal(seeds, Read(new() { ["IPVLAND_CLUSTER_SEEDS"] = "10.0.0.1:4053,10.0.0.2:4053" }).Seeds);
    }

    [Fact]
    public void Boolean_settings_accept_yes_and_no()
    {
        File.WriteAllText(_file, "ipvland { docker.auto-create = yes, cluster.registry = no }");
        var settings = Read([]);
        Assert.Equal((true, false), (settings.Docker.AutoCreate, settings.Registry));
    }

    [Theory]
    [InlineData("10.0.0.1", "sqlite", true)]
    [InlineData("10.0.0.2", "sqlite", false)]
    [InlineData("10.0.0.3", "sqlite", false)]
    [InlineData("10.0.0.2", "postgresql", true)]
    [InlineData("10.0.0.3", "postgresql", false)]
    public void Registry_auto_picks_the_first_seed_or_all_with_Postgres(string self, string journal, bool runsHere)
    {
        File.WriteAllText(
            _file,
            $$"""
            ipvland {
              cluster { bind = "{{self}}", seeds = ["10.0.0.1:4053", "10.0.0.2:4053"], registry = auto }
              registry { journal = {{journal}} }
              security.insecure-remoting = true
            }
            """
        );
        var database = new Dictionary<string, string>
        {
            ["IPVLAND_REGISTRY_CONNECTION_STRING"] =
                journal == "sqlite" ? "" : "Host=db1;Database=ipvland;Username=ipvland;Password=x",
        };
        Assert.Equal(runsHere, Read(database).Registry);
    }

    [Fact]
    public void Registry_setting_auto_enables_the_registry_on_a_standalone_host()
    {
        File.WriteAllText(_file, "ipvland.cluster.registry = auto");
        Assert.True(Read([]).Registry);
    }

    [Theory]
    [InlineData("Password=\"secret\"", "Host=db1;Password=...;Database=x")]
    [InlineData("Password='a;secret'", "Host=db1;Password=...;Database=x")]
    [InlineData("pwd = \"a\"\";secret\"", "Host=db1;pwd=...;Database=x")]
    [InlineData("PSW=secret", "Host=db1;PSW=...;Database=x")]
    [InlineData("SSL Password='a'';secret'", "Host=db1;SSL Password=...;Database=x")]
    [InlineData("Password=a;secret", "...")]
    [InlineData("Password='a;secret", "...")]
    public void Check_config_hides_quoted_and_malformed_passwords(string password, string expected)
    {
        File.WriteAllText(_file, "ipvland { registry.journal = postgresql, cluster.registry = false }");
        var environment = new Dictionary<string, string>
        {
            ["IPVLAND_REGISTRY_CONNECTION_STRING"] = $"Host=db1;{password};Database=x",
        };
        using var output = new StringWriter();
        Assert.Equal(0, ConfigCheck.Run(_file, environment, output, output));
        Assert.DoesNotContain("secret", output.ToString(), StringComparison.Ordinal);
        Assert.Contains($"connection-string = \"{expected}\"", output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Socket_path_limit_counts_UTF8_bytes()
    {
        var longest = "/" + new string('é', 53);
        Assert.Equal(longest, Read(new() { ["IPVLAND_API_SOCKET"] = longest }).Socket);
        var error = Assert.Throws<ConfigException>(() => Read(new() { ["IPVLAND_API_SOCKET"] = longest + "x" }));
        Assert.Contains("limit of 107 bytes", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10.0.0.1", true)]
    [InlineData("10.0.0.2", false)]
    [InlineData("10.0.0.4", false)]
    public void Cluster_profile_runs_the_registry_only_on_the_first_seed(string bind, bool runsHere)
    {
        File.WriteAllText(_file, File.ReadAllText(Path.Combine(Repository.Root, "hocon/profiles/cluster.conf")));
        var environment = new Dictionary<string, string>
        {
            ["IPVLAND_CLUSTER_BIND"] = bind,
            ["IPVLAND_SECURITY_TLS_CA"] = _file,
            ["IPVLAND_SECURITY_TLS_CERTIFICATE"] = _file,
            ["IPVLAND_SECURITY_TLS_KEY"] = _file,
        };
        Assert.Equal(runsHere, Read(environment).Registry);
    }

    private DaemonSettings Read(Dictionary<string, string> environment) =>
        DaemonSettings.Read(HoconFiles.Load(_file, environment), null, null);
}
