// Opens an object store for a command, without loading the rest of the server.

export { ConfigError } from "../../config/config-error.ts";
export { objectStoreProblems } from "../../config/object-store.ts";
export { openObjectStore } from "./open.ts";
