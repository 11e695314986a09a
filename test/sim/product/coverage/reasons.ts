// The operations and CLI commands that no product seed calls, and why. "Not written yet" is no reason.

const corruptDisks = "needs a corrupt disk, whose losses would excuse too much in a product seed; `--cluster` has them";
const httpGateway = "only the HTTP gateway calls it, which runs on real time";
const benchmark = "measures real time and the real machine";

export const reasonsNotCalled: Readonly<Record<string, string>> = {
  "Cluster/ReportDamage": corruptDisks,
  "Cluster/ReadIntactBatches": corruptDisks,
  "Cluster/ReportDuplicate": "needs a process that took a node's id with an empty disk, which loses data as those do",
  "Queues/PeekQueue":
    "the SDK sends it only to a broker of an earlier release, and the Pulsar gateway calls it in its own process",
  "Coordination/LetterOwners":
    "needs the cluster's own retention to pass, whose losses would excuse too much; the scenario queue-defaults has it",
  "Cluster/NodeDetails": httpGateway,
  "Cluster/BrokerSample": httpGateway,
  "varve produce": "reads a real file or pipe while it sends, so simulated time cannot wait for it",
  "varve bench produce": benchmark,
  "varve bench consume": benchmark,
  "varve bench e2e": benchmark,
  "varve profile add": "only writes a local file",
};
