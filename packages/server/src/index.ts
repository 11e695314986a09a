// Assembles and runs a server from a config and a set of ports.

export { startServer } from "./compose.ts";
export { ConfigError } from "./config/config-error.ts";
export {
  type ConfigSources,
  configProblems,
  defaultDataDirVariable,
  environmentName,
  flagName,
  type LoadedConfig,
  loadServerConfig,
} from "./config/load.ts";
export { withMemoryDefaults } from "./config/memory-defaults.ts";
export { objectStoreProblems } from "./config/object-store.ts";
export { routeProblems } from "./config/routes.ts";
export type { RunningServer, ServerHooks } from "./contract.ts";
export { type ExitReason, exitCodes } from "./exit-codes.ts";
export type { HttpListener, Observed, ReadinessCheck } from "./observed.ts";
export type { ProtocolAddresses } from "./protocol-listeners.ts";
export { loadProtocolModules, type ProtocolModules } from "./protocol-modules.ts";
export type { SecurityPorts } from "./server-ports.ts";
export type { BrokerView, ControllerView, MetadataView, PartitionView, ServerView } from "./server-view.ts";
export type { ServingBroker, Siblings } from "./siblings.ts";
