// The nodes in detail, and the controller quorum.

import { isStale, nodeFields } from "./cluster.ts";
import { array, boolean, integer, nullable, object, type Static, text } from "./schema.ts";

const memorySchema = {
  ...object({
    budgetBytes: integer("What its long-lived state may take."),
    failoverBytes: integer("The most that it would inherit from one failed broker. This counts against the budget."),
    owners: array(
      object({ owner: text('Such as "groups" or "queues".'), usedBytes: integer("An estimate.") }),
      "Largest first.",
    ),
  }),
  description: "Absent from a node that is no broker.",
};

export type NodeList = Static<typeof nodeListSchema>;
export type NodeRow = NodeList["nodes"][number];
export const nodeListSchema = object({
  featureLevel: integer(),
  isStale,
  nodes: array(
    object({
      ...nodeFields,
      listeners: array(
        object({
          protocol: text('"grpc", "kafka", "cluster", or with `details` a gateway\'s, such as "mqtt".'),
          address: text("As advertised; a gateway's as bound."),
        }),
      ),
      leaders: integer("Partitions that it leads."),
      preferredLeaders: integer("Partitions whose first replica it is."),
      replicas: integer(),
      details: {
        ...nullable(
          object(
            {
              version: text("Empty if the node does not know its release."),
              uptimeMs: integer(),
              diskTotalBytes: integer("Of the file system that holds the data directory."),
              diskFreeBytes: integer(),
              logBytes: integer("The segments of its replicas."),
            },
            { memory: memorySchema },
          ),
        ),
        description: "Null if the node is down or slow.",
      },
    }),
  ),
  quorum: {
    ...nullable(
      object({
        leaderId: integer(),
        term: integer(),
        commitIndex: integer(),
        replicas: array(
          object({
            nodeId: integer(),
            address: text(),
            isVoter: boolean("False while it catches up."),
            matchIndex: integer("The last entry that it is known to hold."),
          }),
        ),
      }),
    ),
    description: "Null if no controller is active.",
  },
});
