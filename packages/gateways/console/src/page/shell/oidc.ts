// The browser's part of an OpenID Connect login. The tab keeps the pending login, so no node has to.

import { request } from "../api/request.ts";
import { redirect } from "./router.ts";

interface PendingLogin {
  readonly verifier: string;
  /** The URL fragment of the screen to open after the login. */
  readonly link: string;
}

const pendingKey = "varve.oidc.pending";
const reauthenticateKey = "varve.oidc.reauthenticate";

/** The host of the identity provider; empty if the node has none. */
export const oidcProvider: string = decodeURIComponent(document.body.dataset.oidcProvider ?? "");

/** Whether the OIDC provider has just redirected the browser back to the console. */
export function hasOidcResponse(): boolean {
  const query = new URLSearchParams(location.search);
  return query.has("state") && (query.has("code") || query.has("error"));
}

/** Starts a login by sending the browser to the OIDC provider. */
export async function startOidcLogin(): Promise<void> {
  const reauthenticate = localStorage.getItem(reauthenticateKey) !== null;
  const { url, verifier, redirectUrl } = await request<Record<"url" | "verifier" | "redirectUrl", string>>(
    "POST",
    "/oidc-start",
    { reauthenticate },
  );
  // A page of another origin could not read the pending login.
  if (new URL(redirectUrl).origin !== location.origin)
    throw new Error(`for this login, open the console at ${redirectUrl}`);
  sessionStorage.setItem(pendingKey, JSON.stringify({ verifier, link: location.hash } satisfies PendingLogin));
  location.assign(url);
}

/** Exchanges the OIDC provider's response for the login cookie, and removes that response from the address bar. */
export async function finishOidcLogin(): Promise<void> {
  const query = location.search;
  const pending = JSON.parse(sessionStorage.getItem(pendingKey) ?? "null") as PendingLogin | null;
  sessionStorage.removeItem(pendingKey);
  redirect(location.pathname + (pending?.link ?? ""));
  if (pending === null) throw new Error("this login did not start in this tab; log in again");
  // If this account is rejected, the next attempt must be able to choose another.
  requireReauthentication();
  await request("POST", "/oidc-finish", { query, verifier: pending.verifier });
  localStorage.removeItem(reauthenticateKey);
}

/** Makes the next login ask for credentials, although the provider may still have a session. */
export function requireReauthentication(): void {
  localStorage.setItem(reauthenticateKey, "true");
}
