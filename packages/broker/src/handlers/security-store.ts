// Implements `SecurityStore`: changes go to the controller, and listings come from the metadata
// image after a read barrier.

import type { SecurityStore } from "@varve/api";
import { aclFilterProblem, type MetadataImage } from "@varve/metadata";
import { aclMatchesFilter, ClusterError, quotaEntityOf } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { readBarrier } from "../metadata/read-barrier.ts";

export function securityStore(context: BrokerContext): SecurityStore {
  const { link, metadata } = context;

  async function currentImage(signal: AbortSignal): Promise<MetadataImage> {
    await readBarrier(context, signal);
    return metadata.image;
  }

  return {
    alterUsers: (changes, signal) => context.metadataAdmission.alterUsers(changes, signal),
    createAcls: (acls, signal) => context.metadataAdmission.createAcls(acls, signal),
    deleteAcls: (filters, signal) => link.deleteAcls(filters, signal),
    alterQuotas: (changes, validateOnly, signal) => link.alterQuotas(changes, validateOnly, signal),
    async listUsers(signal) {
      return [...(await currentImage(signal)).users.values()].map(({ name, credentials }) => ({
        name,
        credentials: credentials.map(({ mechanism, iterations }) => ({ mechanism, iterations })),
      }));
    },
    async listAccessKeys(user, signal) {
      const { users } = await currentImage(signal);
      const owners = user === undefined ? [...users.values()] : [users.get(user)];
      return owners.flatMap(
        (owner) => owner?.accessKeys?.map(({ id, createdAtMs }) => ({ id, user: owner.name, createdAtMs })) ?? [],
      );
    },
    async listAcls(filter, signal) {
      const problem = aclFilterProblem(filter);
      if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", problem);
      return [...(await currentImage(signal)).acls.values()].filter((acl) => aclMatchesFilter(acl, filter));
    },
    listQuotas: async (signal) =>
      [...(await currentImage(signal)).quotas].map(([key, values]) => ({ ...quotaEntityOf(key), values })),
    // `BrokerOptions.onImage`, which feeds access control, gets each image before it is applied.
    syncAccess: (signal) => readBarrier(context, signal),
  };
}
