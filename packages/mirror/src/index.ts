// Copies another cluster's topics at the same offsets, and promotes them. Design: docs/decisions/0055-mirrors.md.

export type { MirrorPorts } from "./context.ts";
export { Mirrors } from "./mirrors.ts";
