// The tables whose rows the isolation test calls.

export { adminRoutes } from "../src/admin/service.ts";
export { commandTable } from "../src/wire/commands.ts";
