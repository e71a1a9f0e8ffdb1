namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

/// <summary>
/// The claims of a provider's default tokens, besides the times and the main issuer. An apostrophe stands for a
/// quotation mark, ANN for the address, ISSUER for the main issuer, and SECOND for another server with the same key.
/// </summary>
/// <param name="Options">The options of "sso set" that the manual gives.</param>
/// <param name="Access">Null for an opaque token.</param>
/// <param name="Introspection">Null if the provider tells the console's client nothing about the token.</param>
/// <param name="User">Null if the UserInfo endpoint refuses the token.</param>
internal sealed record TokenShapes(string Options, string Id, string? Access, string? Introspection, string? User)
{
    private const string Person = "'sub':'p1','email':'ANN','email_verified':true";
    private const string Unverified = "'sub':'p1','email':'ANN','email_verified':false";
    private const string OktaId = "'ver':1,'sub':'p1','email':'ANN','at_hash':'h'";
    private const string Okta = "'ver':1,'sub':'ANN','uid':'p1','cid':'webmail','scp':['openid','email']";
    private const string Active = "'token_type':'Bearer','scope':'openid email','client_id':'webmail'";
    private const string Project = "'aud':['console','webmail','project']";
    private const string ZitadelId = $"'sub':'p1',{Project},'azp':'console','at_hash':'h'";
    private const string KeycloakId = $"{Person},'typ':'ID','azp':'console','at_hash':'h'";
    private const string Keycloak = "'typ':'Bearer','azp':'webmail','scope':'openid email'";
    private const string EntraId = "'ver':'2.0','sub':'pairwise1','oid':'p1','preferred_username':'ANN'";
    private const string Entra = "'sub':'pairwise2','oid':'p1','scp':'mail'";

    public static Dictionary<string, TokenShapes> All { get; } = new()
    {
        ["Okta, custom server"] = new(
            "--audience api://default --access-subject-claim uid --allowed-client webmail", OktaId,
            $"{Okta},'aud':'api://default'", $"{Active},'sub':'ANN','uid':'p1','aud':'api://default'", Person),
        ["Okta, without options"] = new("--audience mail", OktaId, $"{Okta},'aud':'mail'", null, Person),
        ["Okta, org server"] = new(
            "--audience ISSUER --access-subject-claim uid --allowed-client webmail --always-introspect on", OktaId,
            $"{Okta},'aud':'ISSUER'", $"{Active},'sub':'ANN','uid':'p1','aud':'ISSUER'", Person),
        ["Authentik"] = new(
            "--audience desktop --other-audience webmail --other-issuer ISSUER/other/ --trust-unverified on",
            Unverified, $"{Unverified},'iss':'ISSUER/other/','aud':'webmail','azp':'webmail','uid':'r','nonce':'n'",
            null, Unverified),
        ["Zitadel, opaque"] = new("--audience project", ZitadelId, null, $"{Active},{Project},{Person}", Person),
        ["Zitadel, JWT"] = new(
            "--audience project", ZitadelId, $"'sub':'p1',{Project},'client_id':'webmail'",
            $"{Active},{Project},{Person}", Person),
        ["Keycloak"] = new(
            "--audience account --allowed-client webmail", KeycloakId, $"{Keycloak},{Person},'aud':'account'", null,
            Person),
        ["Keycloak, lightweight"] = new(
            "--audience account --allowed-client webmail --always-introspect on", KeycloakId, Keycloak,
            $"{Active},{Person},'typ':'Bearer','aud':'account'", null),
        ["Entra, v2"] = new(
            "--audience api --subject-claim oid --address-claim preferred_username", EntraId,
            $"{Entra},'ver':'2.0','aud':'api','azp':'webmail','preferred_username':'ANN'", null, null),
        ["Entra, v1"] = new(
            "--audience api --subject-claim oid --address-claim preferred_username,upn --other-audience api://api "
            + "--other-issuer SECOND", EntraId,
            $"{Entra},'ver':'1.0','iss':'SECOND','aud':'api://api','appid':'webmail','upn':'ANN'", null, null),
        ["Auth0"] = new(
            "--audience https://mail.test", Person,
            "'sub':'p1','aud':['https://mail.test','ISSUER/userinfo'],'azp':'webmail','scope':'openid email'", null,
            Person),
        ["Google"] = new("--audience webmail", $"{Person},'azp':'console','at_hash':'h'", null, null, Person),
    };
}
