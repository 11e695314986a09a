// The tables whose rows the isolation test calls, and the server that registers the routes.

export { clientMessageSchemas } from "@varve/rest-api";
export { type HttpGatewayOptions, serveGateway } from "../src/index.ts";
export { topicsSchema } from "../src/streams/query.ts";
