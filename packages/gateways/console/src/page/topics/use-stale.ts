// Tells whether the node's view of leaders and ISRs may be out of date.

import type { Cluster } from "@varve/rest-api";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { useDenial } from "../shell/permissions.ts";

/** False for a user who may not describe the cluster. */
export function useIsStale(): boolean {
  const isDenied = useDenial(["describe", "cluster"]) !== undefined;
  return useResource<Cluster>(isDenied ? undefined : "/cluster", slowPollMs).data?.isStale === true;
}
