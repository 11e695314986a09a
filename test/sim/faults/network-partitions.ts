// Network partition faults.

import { type Fault, type FaultContext, type TargetedContext, undoLater } from "./server-faults.ts";

/** Probability that clients are partitioned too; otherwise they reach every server. */
const dividesClients = 0.5;
/** Mean time between two steps of a swizzle. */
const swizzleStepMs = 500;
const swizzledMax = 4;

/** Blocks all traffic between the groups for a random time. */
function divide(context: FaultContext, groups: readonly (readonly string[])[]): void {
  const { world, clients, random } = context;
  const divided = groups.map((group) => [...group]);
  if (random.chance(dividesClients)) for (const { name } of clients) random.pick(divided).push(name);
  world.network.partition(...divided);
  undoLater(context, () => {
    for (const [at, group] of divided.entries()) {
      for (const other of divided.slice(at + 1).flat()) for (const name of group) world.network.heal(name, other);
    }
  });
}

export function isolate(context: FaultContext, name: string): void {
  const others = context.servers.filter((server) => server.name !== name);
  divide(context, [[name], others.map((server) => server.name)]);
}

function split(context: FaultContext): void {
  const names = context.random.shuffle(context.servers.map(({ name }) => name));
  const size = context.random.integer(1, names.length - 1);
  divide(context, [names.slice(0, size), names.slice(size)]);
}

/** Each server reaches only its neighbours on a ring, so each sees a different majority. */
function ring(context: FaultContext): void {
  const { world, servers, random } = context;
  const names = random.shuffle(servers.map(({ name }) => name));
  const reach = Math.ceil(Math.floor(names.length / 2) / 2);
  const pairs = names.flatMap((name, at) =>
    names.flatMap((other, otherAt) =>
      otherAt - at > reach && at + names.length - otherAt > reach ? [[name, other] as const] : [],
    ),
  );
  // With three servers, cut one link and leave the third server as a bridge.
  if (pairs.length === 0) pairs.push([names[0]!, names[1]!]);
  for (const [name, other] of pairs) world.network.cut(name, other);
  undoLater(context, () => {
    for (const [name, other] of pairs) world.network.heal(name, other);
  });
}

/** A one-way partition: the server can either only send or only receive. */
function deafen(context: TargetedContext): void {
  const { world, server, servers, random } = context;
  const others = servers.filter((other) => other !== server);
  const isDeaf = random.chance(0.5);
  for (const { name } of others) world.network.cut(isDeaf ? name : server.name, isDeaf ? server.name : name, "one");
  undoLater(context, () => {
    for (const { name } of others) world.network.heal(server.name, name);
  });
}

/** Disconnects servers one by one, then reconnects them in a different order. */
function swizzle({ world, servers, random, schedule }: TargetedContext): void {
  const victims = random.shuffle([...servers]).slice(0, random.integer(1, Math.min(swizzledMax, servers.length)));
  const others = (name: string) => servers.filter((server) => server.name !== name);
  let atMs = 0;
  for (const { name } of victims) {
    schedule(atMs, () => {
      for (const other of others(name)) world.network.cut(name, other.name);
    });
    atMs += random.exponential(swizzleStepMs);
  }
  atMs += random.exponential(2 * swizzleStepMs);
  for (const { name } of random.shuffle([...victims])) {
    world.after(atMs, () => {
      for (const other of others(name)) world.network.heal(name, other.name);
    });
    atMs += random.exponential(swizzleStepMs);
  }
}

export const networkPartitions = {
  isolate: (context) => isolate(context, context.server.name),
  split,
  ring,
  "deaf-server": deafen,
  swizzle,
  "leader-isolated": (context) =>
    isolate(context, (context.observer.someLeader(context.random) ?? context.server).name),
  "controller-isolated": (context) => isolate(context, (context.observer.activeController ?? context.server).name),
} as const satisfies Readonly<Record<string, Fault>>;
