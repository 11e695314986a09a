// /v1/users: list, create and delete users, and set their passwords.

import { ClusterError, clusterResource, userNameBytesMax } from "@varve/model";
import { array, listQuery, noContent, object, pageFields, responses, text, userRowSchema } from "@varve/rest-api";
import type { FastifyReply } from "fastify";
import type { Caller } from "../access/caller.ts";
import { listRowsMax } from "../admin/limits.ts";
import { pageOf } from "../admin/listing.ts";
import { requirePermission } from "../admin/permissions.ts";
import type { App, AppContext } from "../context.ts";

const tags = ["security"];
const name = text("The user's name.", { minLength: 1, maxLength: userNameBytesMax, examples: ["alice"] });
const params = object({ user: name });
const password = text("Up to 1,024 bytes. Only keys derived from it are stored.", {
  minLength: 1,
  format: "password",
  writeOnly: true,
});

export function userRoutes(app: App, { options: { accessControl, superUsers } }: AppContext): void {
  /**
   * Returns the admin API for setting passwords, after checking the caller's permission. Deriving a password's
   * keys is slow, and would otherwise happen before a broker checks the caller.
   */
  async function passwordAdmin(caller: Caller) {
    if (accessControl === "off") throw new ClusterError("SECURITY_DISABLED", "this node runs with access.control=off");
    requirePermission(caller, "alter", clusterResource);
    return (await caller.client()).admin.security;
  }

  /**
   * The options for changing a user. A change to the caller's own user gets no signal, since it ends the login and
   * would abort its own response.
   */
  const optionsFor = (caller: Caller, user: string) =>
    user === caller.principal.user ? {} : { signal: caller.signal };

  async function deleteUser(caller: Caller, user: string, reply: FastifyReply) {
    await (await caller.client()).admin.security.deleteUser(user, optionsFor(caller, user));
    return reply.code(204).send();
  }

  app.get(
    "/v1/users",
    {
      schema: {
        operationId: "listUsers",
        summary: "List the users that have a password",
        tags,
        querystring: listQuery(listRowsMax),
        response: responses({ 200: object({ users: array(userRowSchema), ...pageFields }) }),
      },
    },
    async ({ caller, query }) => {
      const { security } = (await caller.client()).admin;
      const { rows, ...page } = pageOf(await security.listUsers({ signal: caller.signal }), (row) => row.name, query);
      const users = rows.map(({ name, credentials }) => ({
        name,
        mechanisms: credentials.map(({ mechanism }) => mechanism),
        isSuperUser: superUsers.includes(name),
      }));
      return { users, ...page };
    },
  );

  app.post(
    "/v1/users",
    {
      config: { hasSecret: true },
      schema: {
        operationId: "createUser",
        summary: "Create a user",
        tags,
        body: object({ name, password }),
        response: responses({ 201: object({ name }) }),
      },
    },
    async ({ caller, body }, reply) => {
      await (await passwordAdmin(caller)).createUser(body.name, body.password, { signal: caller.signal });
      return reply.code(201).send({ name: body.name });
    },
  );

  app.put(
    "/v1/users/:user/password",
    {
      config: { hasSecret: true },
      schema: {
        operationId: "setPassword",
        summary: "Set a user's password, which ends the logins with the old one",
        tags,
        params,
        body: object({ password }),
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, params: { user }, body }, reply) => {
      await (await passwordAdmin(caller)).setPassword(user, body.password, optionsFor(caller, user));
      return reply.code(204).send();
    },
  );

  app.delete(
    "/v1/users/:user",
    {
      schema: {
        operationId: "deleteUser",
        summary: "Delete a user and end its logins; its ACLs and quota remain",
        tags,
        params,
        response: responses({ 204: noContent }),
      },
    },
    ({ caller, params }, reply) => deleteUser(caller, params.user, reply),
  );

  app.delete(
    "/v1/users",
    {
      schema: {
        operationId: "deleteUserByQuery",
        summary: "Delete a user, even one named . or .., which a path cannot hold",
        tags,
        querystring: object({ name }),
        response: responses({ 204: noContent }),
      },
    },
    ({ caller, query }, reply) => deleteUser(caller, query.name, reply),
  );
}
