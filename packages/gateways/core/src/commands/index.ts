// What the gateways of protocols with pipelined commands share.

export * from "./close-label.ts";
export * from "./command-sequence.ts";
export * from "./log-ends.ts";
export * from "./starting-subscriptions.ts";
export * from "./subscription-set.ts";
export * from "./text-frames.ts";
