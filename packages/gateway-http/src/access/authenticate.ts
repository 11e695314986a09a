// Finds a request's user: by its authorization header, else its login cookie, else its connection.

import type { IncomingMessage, ServerResponse } from "node:http";
import { ClusterError } from "@varve/model";
import type { AppContext } from "../context.ts";
import { HttpError } from "../problem.ts";
import { Caller } from "./caller.ts";
import { loginIdOf } from "./cookie.ts";

/** @throws {ClusterError} for a failed login. */
export async function authenticate(context: AppContext, request: IncomingMessage, response: ServerResponse): Promise<Caller> {
  const { gateway, connections, logins } = context;
  const gate = connections.gateOf(request.socket);
  const { authorization } = request.headers;
  if (authorization !== undefined) return new Caller(gateway, await gate.headerSession(authorization), response);
  const login = logins.resume(loginIdOf(request), gate);
  if (login !== undefined) return new Caller(gateway, login.session, response, login);
  try {
    return new Caller(gateway, gate.implicitSession(), response);
  } catch (error) {
    const hasCertificate = connections.securityOf(request.socket).certificate !== undefined;
    if (hasCertificate || !(error instanceof ClusterError) || error.code !== "SASL_AUTHENTICATION_FAILED") throw error;
    throw new HttpError(401, error.code, "this node needs a login", {
      advice: "Send a password (curl -u), a bearer token or a client certificate, or log in with POST /v1/session.",
    });
  }
}
