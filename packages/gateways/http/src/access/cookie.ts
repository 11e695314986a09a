// The cookie that holds a browser's login.

import type { IncomingMessage } from "node:http";

/**
 * Returns the login cookie's name. Browsers share cookies between the ports of a host, so nodes on one machine
 * need different names.
 */
function nameOf({ headers }: IncomingMessage): string {
  return `varve_session_${/:(\d{1,5})$/.exec(headers.host ?? "")?.[1] ?? 0}`;
}

export function loginIdOf(request: IncomingMessage): string | undefined {
  const { cookie } = request.headers;
  if (cookie === undefined) return undefined;
  const prefix = `${nameOf(request)}=`;
  const pairs = cookie.split(";").map((pair) => pair.trim());
  return pairs.find((pair) => pair.startsWith(prefix))?.slice(prefix.length);
}

/**
 * Builds the `set-cookie` value for a browser login.
 * @param id undefined deletes the cookie.
 */
export function loginCookie(request: IncomingMessage, id: string | undefined, isTls: boolean): string {
  const isSecure = isTls || request.headers.origin?.startsWith("https:");
  // Without a Path, a browser uses the directory of the login's URL: /v1, below any prefix of a proxy.
  const attributes = ["HttpOnly", "SameSite=Strict", isSecure && "Secure", id === undefined && "Max-Age=0"];
  return [`${nameOf(request)}=${id ?? ""}`, ...attributes.filter(Boolean)].join("; ");
}
