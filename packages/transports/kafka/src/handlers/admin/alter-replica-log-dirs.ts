// AlterReplicaLogDirs. A broker has one directory, so naming it succeeds and moves nothing. The
// rollback plans of kafka-reassign-partitions name it.

import type { Handler } from "../../handler.ts";
import { AlterReplicaLogDirs } from "../../schemas/index.ts";
import { clusterDenial, topicDenial } from "../permissions.ts";
import { eachPartition } from "./shared/each-partition.ts";
import { errorFields, failed, ok } from "./shared/errors.ts";

const unknownDirectory = failed("LOG_DIR_NOT_FOUND", "not this broker's data directory");
const noReplica = failed("REPLICA_NOT_AVAILABLE", "this broker has no replica of the partition");

export const alterReplicaLogDirs: Handler<typeof AlterReplicaLogDirs> = {
  schema: AlterReplicaLogDirs,
  async handle({ dirs }, context) {
    const { api } = context;
    const requested = dirs.flatMap(({ path, topics }) =>
      topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, path })),
      })),
    );
    const denial = clusterDenial(context, "alter");
    const results = await eachPartition(context, requested, {
      denialOf: (name) => denial ?? topicDenial(context, "describe", { name }),
      toEntry: ({ id }, { path }) => (path === api.settings["data.dir"] ? ok(id) : unknownDirectory),
      call: async (ids) => ids.map((id) => (api.replicaBytes(id) === undefined ? noReplica : ok(undefined))),
    });
    return {
      results: results.map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map(({ partitionIndex, outcome }) => ({
          partitionIndex,
          errorCode: errorFields(outcome).errorCode,
        })),
      })),
    };
  },
};
