using IpvlanActors.Daemon.Http;
using Microsoft.Extensions.Configuration;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

public class MinimalWebHostTests
{
    [Fact]
    public void Environment_variables_and_settings_files_cannot_add_listeners()
    {
        Environment.SetEnvironmentVariable("ASPNETCORE_URLS", "http://127.0.0.1:0");
        try
        {
            using var app = MinimalWebHost.CreateBuilder().Build();
            Assert.Null(app.Configuration["urls"]);
            Assert.DoesNotContain(((IConfigurationRoot)app.Configuration).Providers, p =>
                p is FileConfigurationProvider
            );
        }
        finally
        {
            Environment.SetEnvironmentVariable("ASPNETCORE_URLS", null);
        }
    }
}
