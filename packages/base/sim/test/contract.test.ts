// Runs the port contract suites against the simulator, in virtual time.

import type { Clock } from "@varve/runtime";
import {
  clockContract,
  diskContract,
  entropyContract,
  keyValueStoreContract,
  type NetworkStage,
  networkContract,
  objectStoreContract,
  type Rig,
  tcpContract,
} from "@varve/runtime/contract";
import {
  createWorld,
  diskOnly,
  type FileSystem,
  fileSystems,
  healthyObjectStore,
  type MachinePorts,
  noFaults,
  type WorldFaults,
} from "@varve/sim";
import { noCompression, turn } from "./platform.ts";

/** Runs a script on a machine of its own. */
function onMachine<Port>(portOf: (ports: MachinePorts) => Port, fileSystem?: FileSystem): Rig<Port> {
  return async (script) => {
    const outcome = await diskOnly({ seed: 11, turn, fileSystem }).run((ports) => script(portOf(ports), ports.clock));
    if (outcome.kind !== "finished") throw new Error("the machine died");
  };
}

clockContract(
  "sim",
  onMachine((ports): Clock => ports.clock),
);
entropyContract("sim", () => diskOnly({ seed: 11, turn }).machine.boot().entropy);
for (const fileSystem of fileSystems) {
  const rig = onMachine((ports) => ports.disk, fileSystem);
  diskContract(`sim, ${fileSystem}`, rig, fileSystem.startsWith("windows"));
}
keyValueStoreContract(
  "sim",
  onMachine((ports) => ports.openStore),
);

/** Two nodes of a world. */
function betweenNodes(seed: number, faults: WorldFaults): Rig<NetworkStage> {
  return async (script) => {
    using world = createWorld({ seed, turn, compression: noCompression, faults });
    const [server, client] = [world.node("server"), world.node("client")];
    const stage: NetworkStage = {
      server: server.ports.network,
      client: client.ports.network,
      listenAddress: "server:0",
      route: async (address) => address,
      cut: () => world.network.breakConnections("heard"),
      cutAfter: (bytes) => world.network.breakAfter("server", bytes),
    };
    await world.run(script(stage, client.ports.clock));
  };
}

networkContract("sim", betweenNodes(11, noFaults));

objectStoreContract("sim", async (script) => {
  using world = createWorld({ seed: 11, turn, compression: noCompression });
  world.objectStore.faults = { ...healthyObjectStore, pageObjectsMax: 5 };
  const node = world.node("client");
  const { clock } = node.ports;
  await world.run(script(node.objectStore, clock));
});

tcpContract("sim", async (script) => {
  using world = createWorld({ seed: 11, turn, compression: noCompression });
  const { tcp, clock } = world.node("client").ports;
  await world.run(script({ server: world.node("server").ports.tcp, client: tcp, listenAddress: "server:0" }, clock));
});
