// Finds a request's user: by its authorization header, else its stream ticket, else its login
// cookie, else its connection.

import type { ServerResponse } from "node:http";
import { ClusterError } from "@varve/model";
import type { Session } from "@varve/security";
import type { FastifyRequest } from "fastify";
import type { AppContext } from "../context.ts";
import { HttpError } from "../problem.ts";
import { Caller, type CallerLogin } from "./caller.ts";
import { loginIdOf } from "./cookie.ts";

/**
 * Identifies the caller of an HTTP request from its credentials.
 * @throws {ClusterError} for a failed login.
 */
export async function authenticate(
  context: AppContext,
  request: FastifyRequest,
  response: ServerResponse,
): Promise<Caller> {
  const { gateway, connections, logins, tickets } = context;
  const { raw, source } = request;
  const gate = connections.gateOf(response, source);
  const callerOf = (session: Session<unknown>, login?: CallerLogin) =>
    new Caller(gateway, session, response, source.ip, login);
  const { authorization } = request.headers;
  if (authorization !== undefined) return callerOf(await gate.headerSession(authorization));
  const { ticket } = request.query as { readonly ticket?: unknown };
  if (ticket !== undefined && request.routeOptions.config.takesTicket) {
    const { token, login } = tickets.find(String(ticket));
    return callerOf(await gate.headerSession(`Bearer ${token}`), login);
  }
  const login = logins.resume(loginIdOf(raw), gate);
  if (login !== undefined) return callerOf(login.session, login);
  const hasCertificate = !source.isForwarded && connections.securityOf(raw.socket).certificate !== undefined;
  // The console learns from this 401 that it must show its login page. The gate would audit a failed login.
  const isOwnPage = request.headers["sec-fetch-site"] === "same-origin";
  if (isOwnPage && context.options.accessControl === "enforce" && !hasCertificate && loginIdOf(raw) === undefined)
    throw loginNeeded();
  try {
    return callerOf(gate.implicitSession());
  } catch (error) {
    if (hasCertificate || !(error instanceof ClusterError) || error.code !== "SASL_AUTHENTICATION_FAILED") throw error;
    throw loginNeeded();
  }
}

function loginNeeded(): HttpError {
  return new HttpError(401, "SASL_AUTHENTICATION_FAILED", "this node needs a login", {
    advice: "Send a password (curl -u), a bearer token or a client certificate, or log in with POST /v1/session.",
  });
}
