// Hosts the connections of any socket protocol, so that a gateway needs no I/O of its own.

export type * from "./contract.ts";
export { passwordOrToken } from "./credentials.ts";
export { FrameError } from "./frame-error.ts";
export { ConnectionHost, type ConnectionHostOptions } from "./host.ts";
export type * from "./http/contract.ts";
export * from "./http/limits.ts";
export { HttpLogins } from "./http/logins.ts";
export { parseTarget, RestError, type RestTarget, RouteTable } from "./http/rest.ts";
export { serveHttp } from "./http/serve-http.ts";
export { LimitedLog } from "./limited-log.ts";
export type { HostSocket } from "./services.ts";
