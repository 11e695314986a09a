// The commands that the gateway serves, as COMMAND describes them.

export interface CommandSpec {
  readonly name: CommandName;
  /** The number of the command's words, including its name. Negative means at least that many. */
  readonly arity: number;
  readonly summary: string;
  readonly group: "connection" | "pubsub" | "server" | "transactions";
  /** Whether the command is allowed before a login. */
  readonly isOpen?: true;
  /** Whether the command is allowed on a RESP2 connection that has subscriptions. */
  readonly isForSubscribers?: true;
  /** Whether the command runs at once or is rejected after MULTI. Commands without this field are queued. */
  readonly inTransaction?: "runs" | "rejected";
}

export type CommandName =
  | `${"" | "p" | "s"}${"subscribe" | "unsubscribe"}`
  | ("publish" | "spublish" | "pubsub")
  | ("auth" | "client" | "echo" | "hello" | "ping" | "quit" | "reset" | "select")
  | ("cluster" | "command" | "config" | "info")
  | ("discard" | "exec" | "multi");

const subscribing = { group: "pubsub", isForSubscribers: true, inTransaction: "rejected" } as const;
const loggingIn = { group: "connection", isOpen: true, inTransaction: "rejected" } as const;
const ending = { group: "connection", isOpen: true, isForSubscribers: true, inTransaction: "runs" } as const;
const transacting = { group: "transactions", arity: 1, inTransaction: "runs" } as const;

const specs: readonly CommandSpec[] = [
  { name: "publish", arity: 3, group: "pubsub", summary: "Stores a message and sends it to a channel's subscribers" },
  { name: "spublish", arity: 3, group: "pubsub", summary: "Stores a message and sends it to a shard channel" },
  { name: "pubsub", arity: -2, group: "pubsub", summary: "Lists channels and counts subscribers on all nodes" },
  { name: "subscribe", arity: -2, ...subscribing, summary: "Subscribes to channels" },
  { name: "psubscribe", arity: -2, ...subscribing, summary: "Subscribes to the channels that match patterns" },
  { name: "ssubscribe", arity: -2, ...subscribing, summary: "Subscribes to shard channels" },
  { name: "unsubscribe", arity: -1, ...subscribing, summary: "Ends subscriptions to channels" },
  { name: "punsubscribe", arity: -1, ...subscribing, summary: "Ends subscriptions to patterns" },
  { name: "sunsubscribe", arity: -1, ...subscribing, summary: "Ends subscriptions to shard channels" },
  { name: "auth", arity: -2, ...loggingIn, summary: "Logs in" },
  { name: "hello", arity: -1, ...loggingIn, summary: "Chooses the protocol version" },
  { name: "quit", arity: -1, ...ending, summary: "Closes the connection" },
  { name: "reset", arity: 1, ...ending, summary: "Returns the connection to its initial state" },
  { name: "ping", arity: -1, group: "connection", isForSubscribers: true, summary: "Checks the connection" },
  { name: "echo", arity: 2, group: "connection", summary: "Returns its argument" },
  { name: "select", arity: 2, group: "connection", summary: "Has no effect, since channels ignore the database" },
  { name: "client", arity: -2, group: "connection", summary: "Names and describes this connection" },
  { name: "cluster", arity: -2, group: "server", summary: "Fails: every node serves every channel" },
  { name: "command", arity: -1, group: "server", summary: "Describes the commands" },
  { name: "config", arity: -2, group: "server", summary: "Reads the few Redis settings that tools ask for" },
  { name: "info", arity: -1, group: "server", summary: "Describes the node" },
  { name: "multi", ...transacting, summary: "Starts to queue commands" },
  { name: "exec", ...transacting, summary: "Runs the queued commands" },
  { name: "discard", ...transacting, summary: "Drops the queued commands" },
];

export const commandTable: ReadonlyMap<string, CommandSpec> = new Map(specs.map((spec) => [spec.name, spec]));

export function acceptsCount({ arity }: CommandSpec, count: number): boolean {
  return arity < 0 ? count >= -arity : count === arity;
}
