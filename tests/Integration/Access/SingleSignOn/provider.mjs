// Runs oidc-provider on loopback:  node provider.mjs MODULES PORT REDIRECT_URI
// The console's client gets a login form. The mail clients are logged in as the address of their login_hint.
import { generateKeyPairSync } from "node:crypto";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [modules, port, consoleRedirect] = process.argv.slice(2);
const { default: Provider } = await import(`${modules}/node_modules/oidc-provider/lib/index.js`);
const resource = "urn:example:mail";
const claimsOf = (id) => ({ sub: id, email: Buffer.from(id, "hex").toString(), email_verified: true });
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [
    {
      client_id: "console", client_secret: "console secret",
      redirect_uris: [consoleRedirect, `https://mail.provider.test${new URL(consoleRedirect).pathname}`],
    },
    {
      client_id: "roundcube", client_secret: "roundcube secret", application_type: "native",
      token_endpoint_auth_method: "client_secret_post", redirect_uris: ["http://127.0.0.1/index.php/login/oauth"],
    },
    {
      client_id: "desktop", token_endpoint_auth_method: "none",
      grant_types: ["authorization_code", "refresh_token"], redirect_uris: ["https://localhost"],
    },
  ],
  jwks: { keys: [key] },
  cookies: { keys: ["not a secret"] },
  claims: { email: ["email", "email_verified"] },
  findAccount: (_, id) => ({ accountId: id, claims: () => claimsOf(id) }),
  extraTokenClaims: (_, token) => claimsOf(token.accountId),
  issueRefreshToken: (_, client) => client.grantTypeAllowed("refresh_token"),
  clientBasedCORS: () => true,
  pkce: { required: (_, client) => client.clientId !== "roundcube" },
  features: {
    devInteractions: { enabled: false },
    introspection: { enabled: true },
    resourceIndicators: {
      defaultResource: (_, client) => (client.clientId === "console" ? undefined : resource),
      useGrantedResource: () => true,
      getResourceServerInfo: (_, __, client) => (
        { scope: "mail", audience: "mail", accessTokenFormat: client.clientId === "roundcube" ? "opaque" : "jwt" }),
    },
  },
});

async function interact(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  if (params.client_id === "console" && request.method === "GET") {
    response.setHeader("Content-Type", "text/html");
    response.end('<form method="post"><input name="login"><button id="login">Log in</button></form>');
    return;
  }

  const address = new URLSearchParams(await text(request)).get("login") ?? params.login_hint;
  const accountId = Buffer.from(address).toString("hex");
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  grant.addResourceScope(resource, "mail");
  await provider.interactionFinished(
    request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const serve = provider.callback();
createServer((request, response) => (request.url.startsWith("/interaction/") ? interact : serve)(request, response))
  .listen(Number(port), "127.0.0.1");
