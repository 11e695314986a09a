// /v1/session: who the caller is and what it may do, the login and logout of browsers, and tickets for streams.

import { Buffer } from "node:buffer";
import { ClusterError, clusterResource } from "@varve/model";
import {
  anyOf,
  array,
  integer,
  noContent,
  object,
  permissionCheckSchema,
  permissionResultSchema,
  responses,
  type Static,
  sessionSchema,
  text,
} from "@varve/rest-api";
import { loginMessageBytesMax, type Principal } from "@varve/security";
import { loginCookie, loginIdOf } from "../access/cookie.ts";
import type { App, AppContext } from "../context.ts";
import { HttpError } from "../problem.ts";

const ticketSchema = object({
  ticket: text("For the `ticket` parameter of /v1/stream and /v1/socket."),
  expiresMs: integer("Until when it opens streams, in Unix time. An open stream lasts as long as the caller's login."),
});

const checksMax = 200;

const bearerPrefix = "Bearer ";
/** A token is verified as an authorization header, whose limit includes the scheme. */
const tokenLengthMax = loginMessageBytesMax - bearerPrefix.length;

const credentialsSchema = anyOf(
  object({
    username: text(undefined, { minLength: 1 }),
    password: text(undefined, { minLength: 1, maxLength: 16_384 }),
  }),
  object({ token: text(undefined, { minLength: 1, maxLength: tokenLengthMax }) }),
);

export function sessionRoutes(app: App, { options, gateway, connections, logins, tickets }: AppContext): void {
  const { accessControl } = options;
  const tags = ["session"];
  const describe = ({ user, mechanism }: Principal, expiresMs: number | undefined) => ({
    user,
    mechanism,
    isSuperUser: options.superUsers.includes(user),
    accessControl,
    expiresMs: expiresMs ?? null,
    nodeId: gateway.nodeId,
  });

  app.get(
    "/v1/session",
    {
      schema: {
        operationId: "getSession",
        summary: "Describe the caller",
        tags,
        response: responses({ 200: sessionSchema }),
      },
    },
    async ({ caller }) => ({
      ...describe(caller.principal, caller.expiresMs),
      ...(caller.person && { person: caller.person }),
    }),
  );

  app.post(
    "/v1/session",
    {
      config: { isPublic: true, hasSecret: true },
      schema: {
        operationId: "logIn",
        summary: "Log in with a password or a JWT, for a cookie that only this node accepts",
        tags,
        security: [],
        body: credentialsSchema,
        response: responses({ 200: sessionSchema }),
      },
    },
    async ({ raw, body, source }, reply) => {
      if (accessControl === "off") {
        throw new HttpError(409, "SECURITY_DISABLED", "this node runs with access.control=off", {
          advice: "Use it without a login.",
        });
      }
      const session = await connections.gateOf(reply.raw, source).headerSession(authorizationOf(body));
      logins.end(loginIdOf(raw), "the browser has logged in again");
      const { id, expiresMs } = logins.begin(session);
      reply.header("set-cookie", loginCookie(raw, id, source.isTls));
      return describe(session.principal, expiresMs);
    },
  );

  app.post(
    "/v1/session/permissions",
    {
      schema: {
        operationId: "checkPermissions",
        summary: "Tell what the caller may do, without an entry in the audit log",
        tags,
        body: object({ checks: { ...array(permissionCheckSchema), maxItems: checksMax } }),
        response: responses({ 200: object({ results: array(permissionResultSchema, "One per check, in order.") }) }),
      },
    },
    async ({ caller: { permissions }, body }) => ({
      results: body.checks.map(({ operation, resourceType: type, resourceName }) => {
        const name = type === "cluster" ? clusterResource.name : resourceName;
        const isGranted =
          name === undefined
            ? permissions.isGrantedAny(operation, type)
            : permissions.isGranted(operation, { type, name });
        const isDenied = name !== undefined && permissions.isDenied(operation, { type, name });
        return { isAllowed: isGranted || accessControl !== "enforce", isGranted, isDenied };
      }),
    }),
  );

  app.post(
    "/v1/session/tickets",
    {
      schema: {
        operationId: "createStreamTicket",
        summary: "Get a short-lived ticket that opens streams as the caller, at this node",
        tags,
        response: responses({ 200: ticketSchema }),
      },
    },
    async ({ caller }) => tickets.issue(caller),
  );

  app.delete(
    "/v1/session",
    {
      config: { isPublic: true },
      schema: {
        operationId: "logOut",
        summary: "End the cookie's login and its streams",
        tags,
        security: [],
        response: responses({ 204: noContent }),
      },
    },
    async ({ raw, source }, reply) => {
      logins.end(loginIdOf(raw), "the user has logged out");
      return reply
        .header("set-cookie", loginCookie(raw, undefined, source.isTls))
        .code(204)
        .send();
    },
  );
}

function authorizationOf(credentials: Static<typeof credentialsSchema>): string {
  if ("token" in credentials) return `${bearerPrefix}${credentials.token.trim()}`;
  const { username, password } = credentials;
  // Basic cannot carry such a name.
  if (username.includes(":"))
    throw new ClusterError("SASL_AUTHENTICATION_FAILED", "a user name with a colon cannot log in over HTTP");
  return `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
}
