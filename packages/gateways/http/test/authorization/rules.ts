// For each route under /v1: a request, and the permissions that it needs.

import type { AclOperation } from "@varve/model";
import { aclOf, type Fixture, type Resource, secret, type Target } from "./target.ts";

export type Need = `${AclOperation} ${Resource}`;

export interface Rule {
  /** "nothing" is open without a login. "ownership": only the user who started the replay. "schedule": only its owner. */
  readonly needs: "nothing" | "ownership" | "schedule" | readonly Need[];
  /** The request succeeds without this permission, but leaves the resource out. */
  readonly reveals?: Need;
  readonly fixture?: Fixture;
  /** Appended to the path. */
  readonly query?: (target: Target) => string;
  readonly body?: (target: Target) => object;
  /** Which message a WebSocket sends after it has connected. */
  readonly message?: (target: Target) => object;
}

export const user = { username: "probe", password: "probe-password" };

const scheduleOf = ({ topic }: Target) => ({ cron: "@yearly", topic, record: { value: "v" } });

const replay: Rule = {
  needs: ["read topic", "describe-configs topic", "create newTopic", "write newTopic", "describe-configs newTopic"],
  body: ({ topic, newTopic }) => ({ topic, to: { topic: newTopic } }),
};

/** A route with several forms has a rule for each. */
export const rules: Readonly<Record<string, Rule | readonly Rule[]>> = {
  "GET /v1/openapi.json": { needs: "nothing" },
  "GET /v1/session": { needs: [] },
  "POST /v1/session": { needs: "nothing", body: () => user },
  "POST /v1/session/permissions": { needs: [], body: () => ({ checks: [] }) },
  "POST /v1/session/tickets": { needs: [] },
  "DELETE /v1/session": { needs: "nothing" },

  "GET /v1/topics": { needs: [], reveals: "describe topic" },
  "POST /v1/topics": { needs: ["create newTopic"], body: ({ newTopic }) => ({ name: newTopic }) },
  "GET /v1/topics/:topic": { needs: ["describe topic"] },
  "DELETE /v1/topics/:topic": { needs: ["delete topic"] },
  "GET /v1/topics/:topic/settings": { needs: ["describe-configs topic"] },
  "PATCH /v1/topics/:topic/settings": { needs: ["alter-configs topic"], body: () => ({ "retention.ms": "1d" }) },
  "POST /v1/topics/:topic/partitions": { needs: ["alter topic"], body: () => ({ partitions: 2 }) },
  "GET /v1/topics/:topic/partition-warnings": { needs: ["describe topic"] },
  "GET /v1/topics/:topic/consumers": { needs: ["describe topic"], reveals: "describe group", fixture: "group" },
  "POST /v1/topics/:topic/delete-records": [
    { needs: ["delete topic"], body: () => ({ before: "end" }) },
    { needs: ["describe topic"], body: () => ({ before: "end", dryRun: true }) },
  ],
  "POST /v1/topics/:topic/records": { needs: ["write topic"], body: () => ({ value: "v" }) },
  "GET /v1/topics/:topic/records": [{ needs: ["read topic"] }, { needs: ["read topic"], query: () => "format=csv" }],

  "GET /v1/stream": { needs: ["read topic"], query: ({ topic }) => `topic=${topic}&from=start` },
  "GET /v1/subjects/stream": { needs: ["read busTopic"], query: () => "protocol=redis&filter=*" },
  "GET /v1/socket": [
    {
      needs: ["read topic"],
      message: ({ topic }) => ({ type: "subscribe", id: 1, topics: [topic], from: "start", credit: 1 }),
    },
    { needs: ["write topic"], message: ({ topic }) => ({ type: "produce", id: 1, topic, records: [{ value: "v" }] }) },
  ],

  "GET /v1/cluster": { needs: ["describe cluster"] },
  "GET /v1/cluster/traffic": { needs: ["describe cluster"] },
  "GET /v1/cluster/balance": { needs: ["describe cluster"] },
  "GET /v1/cluster/nodes": { needs: ["describe cluster"] },
  "GET /v1/connections": { needs: ["describe cluster"] },
  "GET /v1/mirrors": { needs: ["describe cluster"] },
  "GET /v1/cluster/history": { needs: ["describe cluster"] },
  "POST /v1/cluster/elections": { needs: ["alter cluster"], body: () => ({}) },
  "PATCH /v1/cluster/balance": { needs: ["alter cluster"], body: () => ({ throttleBytesPerSecond: 0 }) },
  "POST /v1/cluster/balance": { needs: ["alter cluster"], body: () => ({ dryRun: true }) },
  "DELETE /v1/cluster/balance": { needs: ["alter cluster"] },
  "GET /v1/cluster/lag": { needs: [], reveals: "describe group", fixture: "group" },

  "GET /v1/groups": { needs: [], reveals: "describe group", fixture: "group" },
  "GET /v1/groups/:group": [
    { needs: ["describe group"], fixture: "group" },
    { needs: ["describe group"], reveals: "describe topic", fixture: "sink" },
  ],
  "GET /v1/groups/:group/lag": { needs: ["describe group"], reveals: "describe topic", fixture: "group" },
  "GET /v1/groups/:group/history": { needs: ["describe group"] },
  "DELETE /v1/groups/:group": { needs: ["delete group"], fixture: "group" },
  "POST /v1/groups/:group/seek": [
    { needs: ["read group", "read topic"], fixture: "group", body: ({ topic }) => ({ to: "end", topics: [topic] }) },
    {
      needs: ["describe group", "describe topic"],
      fixture: "group",
      body: ({ topic }) => ({ to: "end", topics: [topic], dryRun: true }),
    },
  ],

  "GET /v1/queues": { needs: [], reveals: "describe queue", fixture: "queue" },
  "GET /v1/queues/:queue": { needs: ["describe queue"], reveals: "describe topic", fixture: "queue" },
  "GET /v1/queues/:queue/history": { needs: ["describe queue"] },
  "DELETE /v1/queues/:queue": { needs: ["delete queue"], fixture: "queue" },
  "GET /v1/queues/:queue/settings": { needs: ["describe queue"], fixture: "queue" },
  "PATCH /v1/queues/:queue/settings": {
    needs: ["alter-configs queue"],
    fixture: "queue",
    body: () => ({ "share.order": "key" }),
  },
  "GET /v1/queues/:queue/jobs": {
    needs: ["read queue", "read topic"],
    fixture: "queue",
    query: ({ topic }) => `topic=${topic}`,
  },
  "GET /v1/queues/:queue/dead-letters": {
    needs: ["describe queue", "describe redriveGroup", "read deadLetters"],
    fixture: "queue",
  },
  "POST /v1/queues/:queue/redrive": {
    needs: ["describe queue", "read redriveGroup", "read deadLetters", "write topic"],
    fixture: "queue",
    body: () => ({}),
  },
  "GET /v1/queues/:queue/dead-letters/count": {
    needs: ["describe queue", "describe redriveGroup", "describe deadLetters"],
    fixture: "queue",
  },
  "GET /v1/queues/:queue/dead-letters/errors": {
    needs: ["describe queue", "describe redriveGroup", "read deadLetters"],
    fixture: "queue",
  },
  "GET /v1/queues/:queue/finished": { needs: ["describe queue"], fixture: "queue" },
  "GET /v1/queues/:queue/job/flow": {
    needs: ["read queue", "read topic"],
    fixture: "queue",
    query: ({ topic }) => `topic=${topic}&partition=0&offset=2`,
  },
  "POST /v1/queues/:queue/empty": {
    needs: ["read queue", "read topic", "delete topic", "read redriveGroup", "read deadLetters"],
    fixture: "queue",
    body: () => ({ force: true }),
  },
  "POST /v1/queues/:queue/discard": {
    needs: ["describe queue", "read redriveGroup", "read deadLetters"],
    fixture: "queue",
    body: () => ({ all: true }),
  },
  "GET /v1/queues/:queue/job": {
    needs: ["read queue", "read topic"],
    fixture: "queue",
    query: ({ topic }) => `topic=${topic}&partition=0&offset=2`,
  },
  "POST /v1/queues/:queue/job/notify": {
    needs: ["write topic"],
    fixture: "steps",
    body: () => ({ id: "order-42", event: "shipped" }),
  },
  "POST /v1/queues/:queue/job/cancel": {
    needs: ["read queue", "read topic"],
    fixture: "queue",
    body: ({ topic }) => ({ topic, partition: 0, offset: 2 }),
  },
  "POST /v1/queues/:queue/job/retry": {
    needs: ["read queue", "read topic", "read redriveGroup", "read deadLetters", "write topic"],
    fixture: "queue",
    body: ({ topic }) => ({ topic, partition: 0, offset: 0 }),
  },
  "POST /v1/queues/:queue/job/discard": {
    needs: ["describe queue", "read redriveGroup", "read deadLetters"],
    fixture: "queue",
    body: ({ topic }) => ({ topic, partition: 0, offset: 0 }),
  },
  "POST /v1/queues/:queue/pause": { needs: ["alter-configs queue"], fixture: "queue" },
  "POST /v1/queues/:queue/resume": { needs: ["alter-configs queue"], fixture: "queue" },
  "POST /v1/queues/:queue/purge": {
    needs: ["read queue", "read topic"],
    fixture: "queue",
    body: ({ topic }) => ({ topics: [topic] }),
  },
  "POST /v1/queues/:queue/take": {
    needs: ["read queue", "read topic"],
    fixture: "queue",
    body: ({ topic }) => ({ topic }),
  },
  "POST /v1/queues/:queue/acks": {
    needs: ["read queue", "read topic"],
    fixture: "queue",
    body: ({ receipt }) => ({ receipts: [receipt] }),
  },

  "GET /v1/schema-subjects": { needs: [], reveals: "describe topic", fixture: "schema" },
  "GET /v1/schema-versions": {
    needs: ["describe topic"],
    fixture: "schema",
    query: ({ topic }) => `subject=${topic}-value`,
  },
  "GET /v1/schemas/:schemaId": { needs: ["describe topic"], fixture: "schema" },

  "GET /v1/amqp": { needs: [] },

  "GET /v1/schedules": { needs: "schedule" },
  "PUT /v1/schedules/:schedule": [
    { needs: ["write topic"], body: scheduleOf },
    { needs: "schedule", body: scheduleOf },
  ],
  "GET /v1/schedules/:schedule": { needs: "schedule" },
  "DELETE /v1/schedules/:schedule": { needs: "schedule" },
  "POST /v1/schedules/:schedule/pause": { needs: "schedule" },
  "POST /v1/schedules/:schedule/resume": { needs: "schedule" },
  "POST /v1/schedules/:schedule/run": { needs: "schedule" },
  "GET /v1/schedule-ticks": { needs: [], query: () => "cron=@daily" },

  "GET /v1/transactions": [
    { needs: [], reveals: "describe transactionalId", fixture: "transaction" },
    { needs: [], reveals: "describe transactionalId", fixture: "transaction", query: () => "open=true&details=true" },
  ],
  "GET /v1/transactions/:id": {
    needs: ["describe transactionalId"],
    reveals: "describe topic",
    fixture: "transaction",
  },
  "POST /v1/transactions/:id/abort": { needs: ["write transactionalId"], fixture: "transaction" },

  "GET /v1/users": { needs: ["describe cluster"] },
  "POST /v1/users": { needs: ["alter cluster"], body: ({ user }) => ({ name: user, password: secret }) },
  "PUT /v1/users/:user/password": { needs: ["alter cluster"], fixture: "user", body: () => ({ password: secret }) },
  "DELETE /v1/users/:user": { needs: ["alter cluster"], fixture: "user" },
  "DELETE /v1/users": { needs: ["alter cluster"], fixture: "user", query: ({ user }) => `name=${user}` },
  "GET /v1/acls": { needs: ["describe cluster"] },
  "POST /v1/acls": { needs: ["alter cluster"], body: (target) => ({ acls: [aclOf(target)] }) },
  "DELETE /v1/acls": {
    needs: ["alter cluster"],
    fixture: "user",
    query: (target) => `${new URLSearchParams(aclOf(target))}`,
  },
  "GET /v1/quotas": { needs: ["describe-configs cluster"] },
  "PATCH /v1/quotas": { needs: ["alter-configs cluster"], body: ({ user }) => ({ user, connections: 9 }) },
  "DELETE /v1/quotas": { needs: ["alter-configs cluster"], fixture: "user", query: ({ user }) => `user=${user}` },

  "POST /v1/replays/plan": replay,
  "POST /v1/replays": replay,
  "POST /v1/replays/diff": {
    needs: ["read topic", "read deadLetters"],
    fixture: "queue",
    body: ({ topic, deadLetters }) => ({ source: { topic }, target: { topic: deadLetters } }),
  },
  "GET /v1/replays": { needs: "ownership" },
  "GET /v1/replays/:id": { needs: "ownership" },
  "POST /v1/replays/:id/cancel": { needs: "ownership" },
  "POST /v1/replays/:id/resume": { needs: "ownership" },
  "POST /v1/replays/:id/diff": { needs: "ownership" },
};
