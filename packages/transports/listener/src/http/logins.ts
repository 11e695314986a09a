// Logs a request in by its Authorization header, and remembers the result for its connection.

import { decodeUtf8, fromBase64 } from "@varve/model";
import type { Session } from "@varve/security";
import type { Connection, Credentials } from "../contract.ts";
import { passwordOrToken } from "../credentials.ts";
import type { HttpRequest } from "./contract.ts";
import { RestError } from "./rest.ts";

export class HttpLogins {
  readonly #latest = new WeakMap<Connection, { readonly header: string; readonly session: Session<unknown> }>();

  /**
   * Logs a request in with its `authorization` header.
   * @throws {RestError} 401 for a malformed header.
   * @throws {ClusterError} as `Connection.login`.
   */
  async sessionOf({ connection, headers }: HttpRequest): Promise<Session<unknown>> {
    const header = headers.get("authorization") ?? "";
    const latest = this.#latest.get(connection);
    if (latest?.header === header && !latest.session.ended.aborted) return latest.session;
    const session = await connection.login(credentialsOf(header));
    this.#latest.set(connection, { header, session });
    return session;
  }
}

function credentialsOf(header: string): Credentials {
  if (header === "") return { kind: "none" };
  const [scheme = "", value = ""] = header.split(/ +/);
  if (scheme.toLowerCase() === "bearer") return { kind: "token", token: value };
  if (scheme.toLowerCase() !== "basic") throw new RestError(401, "The Authorization scheme must be Basic or Bearer.");
  const [user = "", ...password] = decodeBase64(value).split(":");
  // Some clients send an empty pair when they have no credentials.
  return user === "" && password.join("") === "" ? { kind: "none" } : passwordOrToken(user, password.join(":"));
}

function decodeBase64(text: string): string {
  try {
    return decodeUtf8(fromBase64(text));
  } catch {
    throw new RestError(401, "The Basic credentials are not base64.");
  }
}
