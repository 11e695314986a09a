// A real OpenID Connect provider on loopback, with TLS and a minimal login page.

import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { exportJWK, generateKeyPair } from "jose";
import Provider from "oidc-provider";
import type { Pki } from "./pki.ts";

const secret = "s3cret +/%";
const loginPage = `<!doctype html><link rel="icon" href="data:,">
<form><label>Account <input name="account"></label><button>Sign in</button></form>`;

/** @param groups each account's groups. An unknown account cancels the login. */
export async function startIdentityProvider(pki: Pki, redirectUrl: string, groups: Record<string, string[]>) {
  const server = createServer(await pki.node(1));
  await once(server.listen(0, "127.0.0.1"), "listening");
  // To a browser, localhost is another site than the console's 127.0.0.1.
  const issuer = `https://localhost:${(server.address() as AddressInfo).port}`;
  const { privateKey } = await generateKeyPair("RS256", { extractable: true });
  const provider = new Provider(issuer, {
    clients: [{ client_id: "varve", client_secret: secret, redirect_uris: [redirectUrl] }],
    jwks: { keys: [await exportJWK(privateKey)] },
    pkce: { required: () => true },
    claims: { email: ["email"], groups: ["groups"] },
    features: { devInteractions: { enabled: false } },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    findAccount: (_: unknown, sub: string) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.com`, groups: groups[sub] }),
    }),
  });
  const serve = provider.callback();
  const state = { isDown: false };
  server.on("request", async (request, response) => {
    if (state.isDown && request.url === "/token") return response.destroy();
    if (!request.url!.startsWith("/interaction/")) return serve(request, response);
    const accountId = new URL(request.url!, issuer).searchParams.get("account");
    if (accountId === null) return response.setHeader("content-type", "text/html").end(loginPage);
    if (!(accountId in groups)) return provider.interactionFinished(request, response, { error: "access_denied" });
    const grant = new provider.Grant({ accountId, clientId: "varve" });
    grant.addOIDCScope("openid email groups");
    await provider.interactionFinished(request, response, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    });
  });
  return {
    issuer,
    /** While `isDown`, the token endpoint drops its connections. */
    state,
    /** The settings of a node that uses this provider, except for its group rules. */
    environment: {
      VARVE_CONSOLE_OIDC_ISSUER: issuer,
      VARVE_CONSOLE_OIDC_CA_FILE: pki.authority.certFile,
      VARVE_CONSOLE_OIDC_CLIENT_ID: "varve",
      VARVE_CONSOLE_OIDC_CLIENT_SECRET_FILE: pki.write("client-secret", `${secret}\n`),
      VARVE_CONSOLE_OIDC_REDIRECT_URL: redirectUrl,
      VARVE_CONSOLE_OIDC_SCOPES: "email,groups",
      VARVE_CONSOLE_OIDC_PERSON_CLAIM_NAME: "email",
    },
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
