// Loads the OpenID Connect client and its library, for a node that is configured to use them.

import type { OidcLogins } from "../login/oidc.ts";
import type { OidcOptions } from "./oidc-client.ts";

/** Creates the client without calling the provider, so that a node can start while its provider is down. */
export async function loadOidc(options: OidcOptions): Promise<OidcLogins> {
  const { OidcClient } = await import("./oidc-client.ts");
  return new OidcClient(options);
}
