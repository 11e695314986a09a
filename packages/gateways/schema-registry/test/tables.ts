// The tables whose rows the isolation test calls.

export { registryRoutes } from "../src/rest/service.ts";
