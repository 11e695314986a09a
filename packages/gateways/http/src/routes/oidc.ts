// The two steps of a console login through OpenID Connect. The routes exist only if a provider is configured.
// They are directly below /v1, since the login cookie takes its path from the route that sets it.

import { FairPool } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { boolean, object, text } from "@varve/rest-api";
import type { Gate } from "@varve/security";
import type { FastifyReply } from "fastify";
import { loginCookie, loginIdOf } from "../access/cookie.ts";
import type { App, AppContext } from "../context.ts";
import { oidcRequestsMax } from "../limits.ts";
import { HttpError, statusOf } from "../problem.ts";

const startSchema = object({ reauthenticate: boolean() });
const finishSchema = object({
  query: text(undefined, { maxLength: 16_384 }),
  // RFC 7636, section 4.1.
  verifier: text(undefined, { minLength: 43, maxLength: 128 }),
});

const adviceOfCode: Readonly<Record<string, string>> = {
  BROKER_NOT_AVAILABLE: "Try again, or log in with a password. The node's log has the cause.",
  SASL_AUTHENTICATION_FAILED: "Try again, or ask the cluster's operator for access.",
};

export function oidcRoutes(app: App, { options: { oidc }, connections, logins }: AppContext): void {
  if (oidc === undefined) return;
  const config = { isPublic: true, hasSecret: true };
  const waiting = new FairPool("requests to the identity provider", oidcRequestsMax);

  async function callProvider<Result>(
    { raw, request }: Pick<FastifyReply, "raw" | "request">,
    call: (gate: Gate<unknown>) => Promise<Result>,
  ): Promise<Result> {
    using _lease = waiting.lease(request.holder);
    const gate = connections.gateOf(raw, request.source);
    const resumeDeadline = gate.suspendDeadline();
    try {
      return await call(gate);
    } catch (error) {
      if (!(error instanceof ClusterError && error.code in adviceOfCode)) throw error;
      throw new HttpError(statusOf(error.code), error.code, error.message, { advice: adviceOfCode[error.code]! });
    } finally {
      resumeDeadline();
    }
  }

  app.post("/v1/oidc-start", { config, schema: { hide: true, body: startSchema } }, async ({ body }, reply) => ({
    ...(await callProvider(reply, () => oidc.start(body.reauthenticate))),
    redirectUrl: oidc.redirectUrl,
  }));

  app.post("/v1/oidc-finish", { config, schema: { hide: true, body: finishSchema } }, async (request, reply) => {
    const { raw, body, source } = request;
    const session = await callProvider(reply, (gate) =>
      gate.tokenSession(body.verifier, (verifier) => oidc.finish(body.query, verifier)),
    );
    logins.end(loginIdOf(raw), "the browser has logged in again");
    reply.header("set-cookie", loginCookie(raw, logins.begin(session).id, source.isTls));
    return reply.code(204).send();
  });
}
