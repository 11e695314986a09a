// /v1/cluster: health and nodes, traffic counters, and the groups with the most lag.

import type { AffectedPartitions, ClusterHealth } from "@varve/client";
import { healthProblems } from "@varve/client/tooling";
import { ClusterError, clusterResource, redriveProgressSuffix } from "@varve/model";
import {
  array,
  boolean,
  type Cluster,
  type ClusterNode,
  clusterSchema,
  groupLettersSchema,
  groupRowSchema,
  integer,
  lastKnown,
  object,
  responses,
  trafficSchema,
} from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { lettersOf, withLag } from "../admin/group-rows.ts";
import { listRowsMax } from "../admin/limits.ts";
import { requirePermission } from "../admin/permissions.ts";
import type { App } from "../context.ts";
import { withinDeadline } from "../deadline.ts";

const tags = ["cluster"];

/** How long a traffic request waits for the brokers, so that a stalled one does not hold up a chart. */
const trafficMs = 1_000;

export function clusterRoutes(app: App): void {
  app.get(
    "/v1/cluster",
    {
      schema: {
        operationId: "describeCluster",
        summary: "Describe the cluster's health and nodes",
        tags,
        response: responses({ 200: clusterSchema }),
      },
    },
    async ({ caller }) => describe(await healthFor(caller)),
  );

  app.get(
    "/v1/cluster/traffic",
    {
      schema: {
        operationId: "describeTraffic",
        summary: "Read each broker's produce and fetch counters",
        tags,
        response: responses({ 200: trafficSchema }),
      },
    },
    async ({ caller }) => {
      requirePermission(caller, "describe", clusterResource);
      const { admin } = await caller.client();
      const { brokers } = await admin.describeCluster({ signal: caller.signal });
      const read = (id: number) =>
        withinDeadline(trafficMs, "reading counters", caller.signal, (signal) =>
          admin.describeTraffic(id, { signal }),
        ).catch((error) => {
          if (error instanceof ClusterError) return null;
          throw error;
        });
      return { nodes: await Promise.all(brokers.map(async ({ id }) => ({ nodeId: id, counters: await read(id) }))) };
    },
  );

  app.get(
    "/v1/cluster/lag",
    {
      schema: {
        operationId: "listWorstLag",
        summary: "List the groups with the most lag",
        tags,
        querystring: object(
          {},
          {
            limit: integer(undefined, { default: 5, minimum: 1, maximum: listRowsMax }),
            lastKnown,
            deadLetters: boolean("Also lists the groups with the most dead letters.", { default: false }),
          },
        ),
        response: responses({
          200: object(
            {
              groups: array(groupRowSchema, "Largest lag first."),
              total: integer("Groups that the caller may list, without those that hold the progress of redrives."),
              measured: integer("Those whose lag is known. Groups with members are measured first."),
            },
            {
              deadLetters: array(
                groupLettersSchema,
                "If asked for: up to `limit` groups that have some, the most first.",
              ),
            },
          ),
        }),
      },
    },
    async ({ caller, query }) => {
      const { admin } = await caller.client();
      const all = (await admin.groups.list({ signal: caller.signal }))
        .filter(({ groupId }) => !groupId.endsWith(redriveProgressSuffix))
        .sort((a, b) => b.memberCount - a.memberCount);
      const [rows, letters] = await Promise.all([
        withLag(caller, all, query.lastKnown),
        query.deadLetters ? lettersOf(caller, all, query.lastKnown) : undefined,
      ]);
      const measured = rows.filter(({ lag }) => lag !== null).sort((a, b) => b.lag! - a.lag!);
      return {
        groups: measured.slice(0, query.limit),
        total: all.length,
        measured: measured.length,
        ...(letters && { deadLetters: letters.slice(0, query.limit) }),
      };
    },
  );
}

/**
 * Fetches the cluster's health. The call is not aborted on a node that is cut off, where health matters most; it
 * waits for a broker with a current view.
 */
export async function healthFor(caller: Caller): Promise<ClusterHealth> {
  caller.outlastsOutage = true;
  return (await caller.client()).admin.describeHealth({ signal: caller.signal });
}

function describe(health: ClusterHealth): Cluster {
  const {
    clusterId,
    featureLevel = 1,
    controllerId = null,
    partitionCount,
    leaderless,
    underReplicated,
    belowMinInSync,
  } = health;
  const problems = healthProblems(health);
  // One full broker among several hands its leaderships over.
  const fullDisks = health.findings?.filter(({ kind }) => kind === "disk-full").length ?? 0;
  const areAllFull = fullDisks > 0 && fullDisks >= health.brokers.filter(({ isFenced }) => !isFenced).length;
  const isUnavailable = controllerId === null || areAllFull || leaderless.count + belowMinInSync.count > 0;
  return {
    clusterId,
    featureLevel,
    controllerId,
    status: isUnavailable ? "unavailable" : problems.length > 0 ? "degraded" : "healthy",
    problems,
    warnings: (health.findings ?? [])
      .filter(({ severity }) => severity === "warning")
      .map(({ what, next, kind, resources, clientError }) => ({ what, next, kind, resources, clientError })),
    nodes: nodesOf(health),
    partitionCount,
    isStale: isStale(health),
    leaderless: named(leaderless),
    underReplicated: named(underReplicated),
    belowMinInSync: named(belowMinInSync),
  };
}

/** Whether the metadata may lag behind the brokers' true state. Only an active controller records their failures. */
export function isStale({ controllerId, view }: ClusterHealth): boolean {
  return controllerId === undefined || view?.isStale === true;
}

export function nodesOf(health: ClusterHealth): readonly ClusterNode[] {
  const { brokers, controllers, controllerId, view } = health;
  const nodeIds = [...new Set([...brokers, ...controllers].map(({ id }) => id))].sort((a, b) => a - b);
  return nodeIds.map((nodeId) => {
    const broker = brokers.find(({ id }) => id === nodeId);
    const controller = controllers.find(({ id }) => id === nodeId);
    return {
      nodeId,
      isUp: broker?.isFenced !== true && controller?.isUp !== false,
      // Controllers are probed, but of other nodes there is only the metadata.
      isStateUnknown: controller
        ? view?.isCutOff === true && !controller.isUp
        : isStale(health) && nodeId !== view?.brokerId,
      isBroker: broker !== undefined,
      isController: controller !== undefined,
      isActiveController: nodeId === controllerId,
      isDraining: broker?.isDraining ?? false,
      demotedFor: broker?.demotedFor ?? null,
      address: broker?.address ?? null,
      rack: broker?.rack ?? "",
      host: broker?.host ?? "",
    };
  });
}

function named({ count, first }: AffectedPartitions) {
  return { count, first: first.map(({ topicName, id }) => ({ topic: topicName, partition: id.partition })) };
}
