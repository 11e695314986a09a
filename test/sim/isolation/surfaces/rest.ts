// The REST API, which the console uses too, and its WebSocket. The requests are those of the authorization test.

import { type Rule, rules } from "../../../../packages/gateways/http/test/authorization/rules.ts";
import type { Target } from "../../../../packages/gateways/http/test/authorization/target.ts";
import { clientMessageSchemas, topicsSchema } from "../../../../packages/gateways/http/test/tables.ts";
import type { Names, Surface } from "../names.ts";
import type { Tenant } from "../tenant.ts";

const requests: Readonly<Record<string, Omit<Rule, "needs"> | readonly Rule[]>> = {
  ...rules,
  "POST /v1/session": { body: () => ({ username: "shop", password: "shop-password" }) },
  "POST /v1/oidc-start": { body: () => ({ reauthenticate: false }) },
  "POST /v1/oidc-finish": { body: ({ user }) => ({ query: `code=${user}`, verifier: "v".repeat(43) }) },
  "GET /v1/schema-versions": { query: (target) => `subject=${target["schema" as "topic"]}` },
};

/** A target that draws each name when a rule reads it. */
function targetOf(names: Names, route: string): Target {
  const special = {
    newTopic: () => names.unused("topic"),
    deadLetters: () => names.of("topic", "target"),
    receipt: () => names.handlesOf("queue").receipt,
    schemaId: () => names.handlesOf("schema").id,
    user: () => names.tenant,
    id: () => (route.includes("/replays") ? names.handlesOf("replay").id : names.of("transaction")),
  };
  return new Proxy({} as Target, { get: (_, field: "topic") => special[field]?.() ?? names.of(field) });
}

export function restOf(routes: readonly string[]): Surface {
  return {
    name: "rest",
    // The other paths are the console's static files, and HEAD runs the handler of GET.
    rows: routes.filter((route) => route.includes(" /v1") && !route.startsWith("HEAD")),
    entryOf: (route) =>
      requests[route] &&
      ((names) => {
        const forms = [requests[route]!].flat();
        const { query, body, message } = names.isOwn ? forms[0]! : names.random.pick(forms);
        const target = targetOf(names, route);
        if (message !== undefined) return sendOverSocket([message(target)]);
        const path = route.replace(/:(\w+)/g, (_, field) => encodeURIComponent(target[field]));
        const [line, json] = [query === undefined ? path : `${path}?${query(target)}`, body?.(target)];
        return (caller) => caller.http("rest", line, json);
      }),
    rejections: {
      // A replay's owner is checked before its state.
      "POST /v1/replays/:id/resume": /cannot be resumed/,
      // An event goes to the topic with its queue's name, and a tenant's queue reads another.
      "POST /v1/queues/:queue/job/notify": /UNKNOWN_TOPIC_OR_PARTITION/,
    },
  };
}

function sendOverSocket(messages: readonly object[]): (caller: Tenant) => Promise<void> {
  const upgrade = [
    "connection: upgrade",
    "upgrade: websocket",
    "sec-websocket-version: 13",
    `sec-websocket-key: ${btoa("sixteen bytes ..")}`,
  ];
  return async (caller) => {
    const line = await caller.request("rest", "GET /v1/socket", undefined, upgrade);
    for (const message of messages) {
      // A text frame of 255 bytes, with a mask of zeros.
      line.write(`\x81\xfe\0\xff\0\0\0\0${JSON.stringify(message).padEnd(255)}`);
      await caller.settle();
    }
    // An open socket would get pings in real time, which no seed repeats.
    line.destroy();
    const error = /^HTTP\/1.1 [^1].*|"type":"problem".*/s.exec(line.input);
    if (error !== null) throw new Error(error[0]);
  };
}

const subscribe = (topic: string) => ({ type: "subscribe", id: 1, topics: [topic], from: "start", credit: 1 });
const socketMessages: Readonly<Record<string, (topic: string) => object[]>> = {
  subscribe: (topic) => [subscribe(topic)],
  credit: (topic) => [subscribe(topic), { type: "credit", id: 1, credit: 9 }],
  unsubscribe: (topic) => [subscribe(topic), { type: "unsubscribe", id: 1 }],
  produce: (topic) => [{ type: "produce", id: 1, topic, records: [{ key: "bill-old-subject", value: "from-shop" }] }],
};

export const webSocket: Surface = {
  name: "websocket",
  rows: Object.keys(clientMessageSchemas(topicsSchema)),
  entryOf: (type) => socketMessages[type] && ((names) => sendOverSocket(socketMessages[type]!(names.of("topic")))),
};
