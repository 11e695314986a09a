// Supervised processes on one machine: a cluster with its data directory and ports, or the brokers of one node.

export { brokerCountOf } from "./brokers/broker-count.ts";
export { joinSupervisor } from "./brokers/member/join-supervisor.ts";
export type { BrokerReport } from "./brokers/protocol.ts";
export { runBrokers } from "./brokers/run-brokers.ts";
export { generateClusterId } from "./cluster-id.ts";
export { claimDirectory } from "./directory-lock.ts";
export { LocalClusterError } from "./error.ts";
export { freePort, isFree } from "./free-ports.ts";
export {
  addressOf,
  bootstrapOf,
  gatewayUrlOf,
  kafkaBootstrapOf,
  type LocalLayout,
  type LocalNode,
  nodeFolder,
  protocolAddressesOf,
  remoteDirectory,
} from "./layout.ts";
export { LocalCluster, type LocalClusterOptions } from "./local-cluster.ts";
export type { OptionalListener, PortChoice } from "./optional-ports.ts";
export { PortReservations } from "./port-reservations.ts";
export type { ProtocolChoice } from "./protocol-ports.ts";
export { adminFlags, type LocalSecurity, type SecurityFiles, securityFilesOf } from "./security-files.ts";
export { Startup } from "./startup.ts";
export { readLayout, removeLayout } from "./state-files.ts";
export { interruptSupervisor } from "./stop-request.ts";
export { requestShutdown, shutdownMessage, wasKilled } from "./supervisor/child-shutdown.ts";
export type { Program } from "./supervisor/node-process.ts";
export { commandExitCodes, type ProcessExit } from "./supervisor/restart-policy.ts";
export type { NodeEvent, NodeState } from "./supervisor/supervised-node.ts";
export { type NodeArguments, NodeDownError, Supervisor } from "./supervisor/supervisor.ts";
export { killCommand, takeDown } from "./take-down.ts";
