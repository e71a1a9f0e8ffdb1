namespace MailCluster.Frontend.Admin;

internal static class AdminServices
{
    /// <summary>Registers the admin API. Creates the token file if it does not exist.</summary>
    public static void AddAdmin(this IServiceCollection services, string tokenFile)
    {
        services.AddSingleton(AdminToken.LoadOrMake(tokenFile));
        services.AddSingleton<MessageUpload>();
        services.AddRoutingCore();
        services.AddProblemDetails().AddExceptionHandler<FaultHandler>();
        services.Configure<RouteHandlerOptions>(routes => routes.ThrowOnBadRequest = true);
        services.ConfigureHttpJsonOptions(json => AdminEndpoints.ReadStrictly(json.SerializerOptions));
        services.AddAdminDocument();
    }
}
