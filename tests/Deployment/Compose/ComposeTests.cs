using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using MailCluster.Deployment.Documents;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Deployment.Compose;

public sealed class ComposeTests
{
    private static readonly JsonSchema Schema =
        JsonSchema.Parse(Repository.Read("tests/schemas/compose-spec.json"));

    private static readonly JsonObject File = YamlText.Document(Repository.Read("docker-compose.yml"));

    private static IEnumerable<(string Name, JsonObject Service)> Services =>
        File["services"]!.AsObject().Select(pair => (pair.Key, pair.Value!.AsObject()));

    private static IEnumerable<(string Name, JsonObject Service)> Nodes =>
        Services.Where(pair => pair.Name.StartsWith("node", StringComparison.Ordinal));

    [Fact]
    public void The_file_is_valid() => Assert.Equal([], Schema.Check(File, Schema.Root));

    [Fact]
    public void A_typo_in_any_field_of_a_service_a_network_or_the_file_is_caught()
    {
        var parents = Services.Select(pair => pair.Service).Append(File)
            .Concat(Services.Select(pair => pair.Service["healthcheck"]).OfType<JsonObject>())
            .Concat(File["networks"]!.AsObject().Select(pair => pair.Value!.AsObject())).ToList();
        var planted = 0;
        foreach (var parent in parents)
        {
            foreach (var key in parent.Keys().Where(key => !key.StartsWith("x-", StringComparison.Ordinal)).ToList())
            {
                var value = parent[key];
                parent.Remove(key);
                parent[key + "x"] = value;
                Assert.NotEmpty(Schema.Check(File, Schema.Root));
                parent.Remove(key + "x");
                parent[key] = value;
                planted++;
            }
        }

        Assert.InRange(planted, 80, 1000);
    }

    [Fact]
    public void Every_image_has_a_pinned_tag()
    {
        var version = XDocument.Parse(Repository.Read("Directory.Build.props")).Descendants("Version").Single().Value;
        foreach (var image in Services.Select(pair => pair.Service["image"].Text()))
        {
            Assert.Matches("^[a-z/.-]+:v?[0-9]+[.][0-9]+([.][0-9]+)?(-[a-z]+)?$", image);
        }

        Assert.All(Nodes, pair => Assert.Equal($"mailcluster:{version}", pair.Service["image"].Text()));
    }

    [Fact]
    public void Three_nodes_accept_the_configuration_with_distinct_names()
    {
        var names = new HashSet<string>();
        foreach (var (name, service) in Nodes)
        {
            var environment = ComposeNode.EnvironmentOf(service).ToList();
            Assert.All(environment, pair => Assert.NotNull(ProgramOptions.KeyOf(pair.Key)));
            var options = ProgramOptions.Load(Repository.Read("deploy/compose/mailcluster.json"), environment);

            Assert.True(names.Add(options.Node.Name));
            var link = $"{service["networks"]!["links"]!["ipv4_address"]}:7000";
            Assert.Equal(link, options.AdvertisedAddress);
            Assert.Equal(link, options.Listeners.Single(one => one.Name == "cluster").Endpoints.Single().ToString());
            Assert.Equal(name, service["hostname"].Text());
            Assert.Contains($"{name}:{options.Node.DataDirectory}", service["volumes"].Items().Select(item =>
                item.Text()));
            Assert.Equal(Frontend.Options.StoreKind.PostgreSql, options.Store.Kind);
            Assert.DoesNotContain("Password", options.Store.ConnectionString, StringComparison.OrdinalIgnoreCase);
            var balancer = File["services"]!["haproxy"]!["networks"]!["edge"]!["ipv4_address"].Text();
            Assert.All(
                options.Smtp.Bindings.Select(binding => binding.ProxyProtocolFrom)
                    .Concat(options.Pop3.Bindings.Select(binding => binding.ProxyProtocolFrom))
                    .Concat(options.Imap.Bindings.Select(binding => binding.ProxyProtocolFrom))
                    .Concat(options.Sieve.Bindings.Select(binding => binding.ProxyProtocolFrom))
                    .Concat(options.Web.Bindings.Select(binding => binding.ProxyProtocolFrom)),
                ranges => Assert.Equal($"{balancer}/32", Assert.Single(ranges).ToString()));
            Assert.Equal("12m", service["stop_grace_period"].Text());
            Assert.True(options.Node.DrainDelay + options.Node.DrainTimeout < TimeSpan.FromMinutes(12));
        }

        Assert.Equal(3, names.Count);
    }

    [Fact]
    public void Haproxy_reaches_the_nodes_over_one_network_so_that_it_has_one_address()
    {
        var balancer = File["services"]!["haproxy"]!["networks"].Keys().ToList();

        Assert.All(Nodes, pair => Assert.Single(pair.Service["networks"].Keys(), balancer.Contains));
    }

    [Fact]
    public void Only_the_nodes_and_their_job_join_the_network_of_the_links() => Assert.Equal(
        ["node1", "node2", "node3", "job"],
        Services.Where(pair => UsesOf(pair.Service, "networks").Contains("links")).Select(pair => pair.Name));

    [Fact]
    public void Only_one_service_builds_the_image() =>
        Assert.Single(Services, pair => pair.Service.ContainsKey("build"));

    [Fact]
    public void Rspamd_is_optional_and_a_variable_makes_the_nodes_use_it()
    {
        Assert.Equal("rspamd", Assert.Single(File["services"]!["rspamd"]!["profiles"].Items()).Text());
        Assert.Null(ComposeNode.Options().Junk.RspamdUrl);
        Assert.Equal(new Uri("http://rspamd:11334"), ComposeNode.Options(withOptions: true).Junk.RspamdUrl);
    }

    [Fact]
    public void Webmail_is_optional_and_trusted_and_uses_the_ports_of_the_listeners()
    {
        var webmail = File["services"]!["webmail"]!;
        var options = ComposeNode.Options();

        Assert.Equal("webmail", Assert.Single(webmail["profiles"].Items()).Text());
        Assert.Equal(
            webmail["networks"]!["edge"]!["ipv4_address"].Text() + "/32",
            Assert.Single(options.Accounts.TrustedNetworks).ToString());
        Assert.All(["imaps", "submissions", "web"], name => Assert.EndsWith(
            ":" + webmail["environment"]![$"MAILCLUSTER_{name.ToUpperInvariant()}_PORT"].Text(),
            options.Listeners.Single(listener => listener.Name == name).Endpoints[0].ToString(),
            StringComparison.Ordinal));
    }

    [Fact]
    public void The_login_through_the_console_and_the_erasure_in_webmail_are_off_unless_the_env_file_sets_them()
    {
        var ofNode = File["services"]!["node1"]!["environment"]!.AsObject();
        var ofWebmail = File["services"]!["webmail"]!["environment"]!.AsObject();

        // Compose leaves out a variable without a value, so the previous release gets no key that it does not know.
        Assert.Null(Assert.Single(ofNode, pair => pair.Key == "MailCluster__Console__WebmailUrl").Value);
        Assert.Null(Assert.Single(ofNode, pair => pair.Key == "MailCluster__Console__WebmailLogin").Value);
        Assert.Null(Assert.Single(ofWebmail, pair => pair.Key == "MAILCLUSTER_ERASE_USERS").Value);
        Assert.False(ComposeNode.Options().Console.WebmailLogin);
    }

    [Fact]
    public void Every_referenced_resource_is_declared_and_every_declared_one_is_used()
    {
        foreach (var section in new[] { "volumes", "networks", "secrets", "configs" })
        {
            var used = Services.SelectMany(pair => UsesOf(pair.Service, section)).Distinct().Order();
            Assert.Equal(File[section].Keys().Order(), used);
        }

        Assert.All(Services.SelectMany(pair => pair.Service["depends_on"] is JsonArray list
            ? list.Select(item => item.Text()) : pair.Service["depends_on"].Keys()), name =>
                Assert.NotNull(File["services"]![name]));
    }

    [Fact]
    public async Task Every_secret_is_made_by_the_script_and_is_kept_by_a_second_run()
    {
        var directory = Directory.CreateTempSubdirectory("mailcluster-deploy-");
        try
        {
            var first = await Tool.RunAsync("bash", "deploy/compose/secrets.sh", directory.FullName);
            Assert.True(first.ExitCode == 0, first.Output);
            var made = Directory.GetFiles(directory.FullName).ToDictionary(path =>
                Path.GetFileName(path)!, System.IO.File.ReadAllText);

            Assert.Equal(File["secrets"].Keys().Order(), made.Keys.Order());
            Assert.All(File["secrets"]!.AsObject().Where(pair => pair.Key != "master_key"),
                pair => Assert.Equal($"./deploy/compose/secrets/{pair.Key}", pair.Value!["file"].Text()));
            Assert.Matches("^[0-9a-f]{64}$", made["master_key"]);
            Assert.Matches("^[A-Za-z0-9]{40}$", made["postgres_password"]);
            Assert.Equal($"postgres:5432:mailcluster:mailcluster:{made["postgres_password"]}\n", made["pgpass"]);
            Assert.NotEqual(made["postgres_password"], made["grafana_password"]);
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
                System.IO.File.GetUnixFileMode(directory.FullName));
            await Tool.RunAsync("bash", "deploy/compose/secrets.sh", directory.FullName);
            Assert.All(made, pair => Assert.Equal(
                pair.Value, System.IO.File.ReadAllText(Path.Combine(directory.FullName, pair.Key))));
        }
        finally
        {
            directory.Delete(recursive: true);
        }

        // The secrets must never be committed.
        Assert.Contains("/deploy/compose/secrets/\n", Repository.Read(".gitignore"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_script_names_the_master_key_in_the_env_file_once_and_keeps_its_other_lines()
    {
        var directory = Directory.CreateTempSubdirectory("mailcluster-deploy-");
        try
        {
            var env = Path.Combine(directory.FullName, ".env");
            System.IO.File.WriteAllText(env, "OTHER=1");
            await Tool.RunAsync("bash", "deploy/compose/secrets.sh", directory.FullName, env);
            await Tool.RunAsync("bash", "deploy/compose/secrets.sh", directory.FullName, env);

            Assert.Equal(
                ["OTHER=1", $"MAILCLUSTER_MASTER_KEY={directory.FullName}/master_key"],
                System.IO.File.ReadAllLines(env));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Fact]
    public void Without_the_env_file_a_node_gets_an_empty_variable_and_has_no_master_key()
    {
        const string Name = "MailCluster__Store__MasterKeyFile";

        Assert.All(Nodes, pair => Assert.Equal(
            "${MAILCLUSTER_MASTER_KEY:+/run/secrets/master_key}", pair.Service["environment"]![Name].Text()));
        Assert.Null(ProgramOptions.Load("{}", [new(Name, "")]).Store.MasterKeyFile);
    }

    [Fact]
    public void The_override_file_gives_every_node_the_bucket_and_its_credentials()
    {
        var text = Repository.Read("deploy/compose/object-storage.yml");
        var file = YamlText.Document(text);
        var example = Regex.Matches(text, "(?m)^#   (MAILCLUSTER_[A-Z0-9_]+)=(.+)$")
            .ToDictionary(match => match.Groups[1].Value, match => match.Groups[2].Value);
        Assert.Equal([], Schema.Check(file, Schema.Root));

        foreach (var (name, service) in Nodes)
        {
            var added = file["services"]![name]!;
            var objects = ProgramOptions.Load(
                Repository.Read("deploy/compose/mailcluster.json"),
                service["environment"]!.AsObject().Concat(added["environment"]!.AsObject())
                    .Where(pair => pair.Value is not null)
                    .Select(pair => KeyValuePair.Create(pair.Key, Interpolate(pair.Value.Text())))).Store.Objects!;

            Assert.Equal(("mail", "s3.example.net"), (objects.Bucket, new Uri(objects.Endpoint).Host));
            var secret = Assert.Single(added["secrets"].Items()).Text();
            Assert.Equal($"/run/secrets/{secret}", objects.CredentialsFile);
            Assert.Equal($"./deploy/compose/secrets/{secret}", file["secrets"]![secret]!["file"].Text());
        }

        string Interpolate(string value) => Regex.Replace(
            value, @"\$\{(\w+):[-+?](.*)\}",
            match => example.GetValueOrDefault(match.Groups[1].Value, match.Groups[2].Value));
    }

    [Fact]
    public void Files_and_folders_that_are_mounted_exist()
    {
        var mounted = Services.SelectMany(pair => pair.Service["volumes"].Items()).Select(item =>
            item.Text().Split(':')[0])
            .Where(path => path.StartsWith('.')).Concat(File["configs"]!.AsObject().Select(pair =>
                pair.Value!["file"].Text()));

        Assert.All(mounted, path => Assert.True(
            System.IO.File.Exists(Repository.PathOf(path)) || Directory.Exists(Repository.PathOf(path)), path));
    }

    [Fact]
    public void Postgresql_has_durable_settings_and_a_tcp_health_check()
    {
        var postgres = File["services"]!["postgres"]!;
        var command = postgres["command"].Items().Select(item => item.Text()).ToList();
        Assert.Subset(new HashSet<string>(command), new HashSet<string> { "fsync=on", "synchronous_commit=on",
            "full_page_writes=on" });
        Assert.Contains("--host=127.0.0.1", postgres["healthcheck"]!["test"].Items().Select(item => item.Text()));
        Assert.All(Nodes, pair => Assert.Equal("service_healthy",
            pair.Service["depends_on"]!["postgres"]!["condition"].Text()));
    }

    private static IEnumerable<string> UsesOf(JsonObject service, string section) => service[section] switch
    {
        JsonObject members => members.Keys(),
        JsonArray items when section == "volumes" => items.Select(item => item.Text().Split(':')[0]).Where(name =>
            !name.StartsWith('.')),
        JsonArray items => items.Select(item => item is JsonObject entry ? entry["source"].Text() : item.Text()),
        _ => [],
    };
}
