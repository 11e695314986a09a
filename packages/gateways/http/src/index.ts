// The gateway over HTTP: the REST API, live streams and the console. See docs/http.md.

export * from "./limits.ts";
export { type HttpGateway, serveGateway } from "./listener.ts";
export type { Monitoring, NodeLayout } from "./monitoring/contract.ts";
export type { HttpGatewayOptions } from "./options.ts";
export * from "./streams/limits.ts";
