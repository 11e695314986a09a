// Demotes and readmits brokers. A demoted broker hands over its leaderships, and leaves each ISR in
// which min ISR holds without it. After a readmission, its leaders add it again.

import { type MetadataImage, type MetadataRecord, replayAll } from "@varve/metadata";
import { ClusterError, type Demotion, type NodeId, nodeOfBroker, type Steps } from "@varve/model";
import { changesOfBroker } from "./broker-partitions.ts";
import type { Decision } from "./decision.ts";
import { isRetired, readmission } from "./retired-brokers.ts";

const byOperator: Demotion = { cause: "operator", evidence: "", quietMs: 0, isRecalled: false };

/**
 * Demotes degraded brokers, which moves their leaderships and takes them out of the ISRs, and readmits recovered
 * ones.
 * @param judged the brokers from which `changes` were derived. If one of the changed brokers has since registered
 * again, or an operator has demoted or readmitted it, nothing changes.
 * @param changes undefined readmits a broker.
 * @returns the brokers that changed.
 */
export function* changeDemotions(
  image: MetadataImage,
  judged: MetadataImage["brokers"],
  changes: ReadonlyMap<NodeId, Demotion | undefined>,
): Steps<Decision<readonly NodeId[]>> {
  const records: MetadataRecord[] = [];
  for (const [brokerId, demotion] of changes) {
    const [now, then] = [image.brokers.get(brokerId), judged.get(brokerId)];
    if (now === undefined || now.epoch !== then?.epoch || now.demotion?.cause !== then.demotion?.cause)
      return { records: [], response: [] };
    const { id: _, demotion: _before, ...state } = now;
    records.push({ kind: "broker", brokerId, ...state, ...(demotion && { demotion }) });
  }
  const ids = [...changes.keys()];
  const partitions = yield* changesOfBroker(replayAll(image, records), ids, () => ({}));
  return { records: [...records, ...partitions], response: ids };
}

/**
 * Demotes a node's brokers at an operator's request, so that they give up their leaderships and ISR seats, or
 * readmits them, also after a decommission. Idempotent.
 * @throws {ClusterError} as `ControllerApi.setDemoted`.
 */
export function* setDemoted(image: MetadataImage, nodeId: NodeId, isDemoted: boolean): Steps<Decision<void>> {
  if (!isDemoted && isRetired(image, nodeId)) return { records: readmission(image, nodeId), response: undefined };
  const { named = [], others = [] } = Object.groupBy(image.brokers.values(), ({ id }) =>
    id === nodeId || nodeOfBroker(id) === nodeId ? "named" : "others",
  );
  if (named.length === 0) throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${nodeId} is registered`);
  const wanted = isDemoted ? byOperator : undefined;
  const changed = named.filter(({ demotion }) => demotion?.cause !== wanted?.cause);
  if (isDemoted && changed.length > 0 && others.every(({ isFenced, demotion }) => isFenced || demotion)) {
    const problem = `node ${nodeId} cannot be demoted, since no other broker is up and not demoted`;
    throw new ClusterError("INVALID_REQUEST", `${problem}; start or readmit one first`);
  }
  const { records } = yield* changeDemotions(image, image.brokers, new Map(changed.map(({ id }) => [id, wanted])));
  return { records, response: undefined };
}
