// Routes a stream that has a session to its method's handler.

import type { ForwardedQueueApi } from "@varve/api";
import { hostOf } from "@varve/model";
import { fetchMethod, groupMethods, produceMethod, queueMethods } from "@varve/proto";
import type { IncomingStream, StreamStatus } from "@varve/runtime";
import { FetchStream } from "../fetch/fetch-stream.ts";
import { HeartbeatStream } from "../groups/heartbeat-stream.ts";
import { messageBytesMax } from "../limits.ts";
import { adminOperations } from "../operations/admin.ts";
import { argumentsOf, responseOf } from "../operations/bulk.ts";
import { connectionOperations } from "../operations/connections.ts";
import { exchangeOperations } from "../operations/exchanges.ts";
import { groupOperations } from "../operations/groups.ts";
import { jobOperations } from "../operations/jobs.ts";
import { keyOperations } from "../operations/keys.ts";
import { queueOperations } from "../operations/queues.ts";
import { scheduleOperations } from "../operations/schedules.ts";
import { schemaOperations } from "../operations/schemas.ts";
import { securityOperations } from "../operations/security.ts";
import { invoke, type Operation } from "../operations/table.ts";
import { transactionOperations } from "../operations/transactions.ts";
import { ProduceStream } from "../produce/produce-stream.ts";
import { AcquireCall } from "../queues/acquire-call.ts";
import { AcquireLimits } from "../queues/acquire-limits.ts";
import { SubscriptionStream } from "../queues/subscription-stream.ts";
import { UnaryCall } from "../server-streams/serve-unary.ts";
import type { GrpcSession, ServedContext, ServedStream } from "../server-streams/served-stream.ts";
import type { ServedMethod } from "../server-streams/transport-metrics.ts";
import { meteredKeys } from "./metered-keys.ts";

/** Creates the handler of one method's stream. Returns undefined if the session lacks the method's service. */
type Route = (
  stream: IncomingStream,
  context: ServedContext,
  session: GrpcSession,
  onClosed: (stream: ServedStream) => void,
) => ServedStream | undefined;

let routes: ReadonlyMap<string, Route> | undefined;

/**
 * Returns the routes by method path. They are built on first use, so that a bundler can drop the handlers from a
 * client.
 */
function routeTable(): ReadonlyMap<string, Route> {
  if (routes !== undefined) return routes;
  const { acquire, queueHeartbeat, ...otherQueueOperations } = queueOperations;
  routes = new Map<string, Route>([
    [produceMethod, (stream, context, session, onClosed) => new ProduceStream({ stream, context, session, onClosed })],
    [fetchMethod, (stream, context, session, onClosed) => new FetchStream({ stream, context, session, onClosed })],
    [
      groupMethods.Heartbeat.path,
      (stream, context, { services: { groups } }, onClosed) =>
        groups && new HeartbeatStream(stream, context, onClosed, groups),
    ],
    ...unaryRoutes(adminOperations, "admin", ({ services }) => services.api),
    ...unaryRoutes(keyOperations, "keys", (session, _, context) => meteredKeys(session, context)),
    ...unaryRoutes(groupOperations, "groups", ({ services }) => services.groups),
    ...unaryRoutes(transactionOperations, "transactions", ({ services }) => services.transactions),
    [
      acquire.path,
      (stream, context, { services: { queues }, fetchQuota }, onClosed) =>
        queues && new AcquireCall(stream, context, onClosed, queues, limitsOf(context, fetchQuota)),
    ],
    [
      queueMethods.Subscribe.path,
      (stream, context, { services: { queues }, fetchQuota }, onClosed) =>
        queues && new SubscriptionStream(stream, context, onClosed, queues, limitsOf(context, fetchQuota)),
    ],
    ...unaryRoutes(jobOperations, "queues", ({ services }) => services.queues),
    ...unaryRoutes(otherQueueOperations, "queues", ({ services }) => services.queues),
    ...unaryRoutes(
      { queueHeartbeat },
      "queues",
      ({ services: { queues } }, stream) => queues && withClientHost(queues, stream),
    ),
    ...unaryRoutes(scheduleOperations, "admin", ({ services }) => services.schedules),
    ...unaryRoutes(connectionOperations, "admin", ({ services }) => services.connections),
    ...unaryRoutes(exchangeOperations, "admin", (session) => session.services.exchanges?.(session)),
    ...unaryRoutes(schemaOperations, "admin", (session) => session.services.schemas?.(session)),
    ...unaryRoutes(securityOperations, "security", ({ services }) => services.security),
  ]);
  return routes;
}

/** The paths of the methods that need a session. */
export function sessionMethods(): readonly string[] {
  return [...routeTable().keys()];
}

/** The paths of the methods that receive batches, and so need a large flow control window. */
export function uploadMethods(): readonly string[] {
  const unary = Object.values<Operation>(adminOperations).filter(({ bulk }) => bulk?.in === "request");
  return [produceMethod, keyOperations.appendKeys.path, ...unary.map(({ path }) => path)];
}

export function isDataMethod(method: string): boolean {
  return method === produceMethod || method === fetchMethod;
}

export function serveMethod(
  stream: IncomingStream,
  context: ServedContext,
  session: GrpcSession,
  onClosed: (stream: ServedStream) => void,
): ServedStream | StreamStatus {
  const served = routeTable().get(stream.method)?.(stream, context, session, onClosed);
  return served ?? { status: "UNIMPLEMENTED", message: `unknown method ${stream.method.slice(0, 100)}` };
}

function limitsOf(context: ServedContext, quota: GrpcSession["fetchQuota"]): AcquireLimits {
  return new AcquireLimits(context, context.throttles.of(quota));
}

/** Sets a group member's host from its connection, whatever the request claims. */
function withClientHost(
  queues: ForwardedQueueApi,
  { connection }: IncomingStream,
): Pick<ForwardedQueueApi, "queueHeartbeat"> {
  const clientHost = hostOf(connection.address) ?? "";
  return { queueHeartbeat: (request, signal) => queues.queueHeartbeat({ ...request, clientHost }, signal) };
}

function unaryRoutes<Name extends string>(
  operations: Readonly<Record<Name, Operation>>,
  label: ServedMethod,
  apiOf: (
    session: GrpcSession,
    stream: IncomingStream,
    context: ServedContext,
  ) => NoInfer<Record<Name, unknown>> | undefined,
): readonly (readonly [string, Route])[] {
  return Object.values<Operation>(operations).map((operation) => [
    operation.path,
    (stream, context, session, onClosed) => {
      const api = apiOf(session, stream, context);
      if (api === undefined) return undefined;
      const limits = operation.large === "request" ? { ...context, callBytesMax: messageBytesMax } : context;
      const call = new UnaryCall(stream, limits, onClosed, label, async (bytes, signal) =>
        responseOf(operation, await invoke(api, operation, argumentsOf(operation, bytes, stream), signal)),
      );
      call.borrowsMessages = operation.bulk?.in === "request";
      call.endsAtDrain = operation.endsAtDrain === true;
      return call;
    },
  ]);
}
