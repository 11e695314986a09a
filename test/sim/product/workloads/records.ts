// The gRPC Records service, through a raw client. Its subscriber comes and goes, and resumes from a stored cursor.

import { Buffer } from "node:buffer";
import type { ServiceDefinition } from "@grpc/proto-loader";
import { loadPackageDefinition } from "@varve/proto";
import { type StreamStatus, sleep } from "@varve/runtime";
import { secureNetwork } from "@varve/transport-grpc";
import { simulatedHashing } from "../../security/plan.ts";
import { Ledger } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { createTopics, readValues, removeAll } from "./resources.ts";
import { visit } from "./visit.ts";

interface SubscribeResponse {
  readonly records: readonly { readonly value: string }[];
  readonly cursor: string;
}

const service = (await loadPackageDefinition())["varve.v1.Records"] as ServiceDefinition;
/** The subscriber stays away for up to this long, so that a log which has lost its tail can grow past the cursor. */
const awayMsMax = 3_000;

export const records: Workload = {
  name: "records",
  guarantee: "an acknowledged record is stored once, and a cursor skips no record that the last cluster holds",
  start(context) {
    const { name } = context;
    const ledger = new Ledger(context);
    let cursor: string | undefined;

    function receive({ records: received, cursor: next }: SubscribeResponse): void {
      cursor = next;
      for (const { value } of received) {
        ledger.delivered(value);
        ledger.finished(value);
      }
    }
    return {
      async setUp(client) {
        await createTopics(client, [name]);
      },
      write: (client) =>
        ledger.write((value) => call(client, "Publish", { topic: name, records: [{ key: value, value }] })),
      async serve(client) {
        const { ports, random, signal } = client;
        while (!signal.aborted) {
          const request = { topics: [name], start: "start", cursor, limit: random.pick([0, 0, 5]) };
          await sleep(ports.clock, random.below(awayMsMax), signal)
            .then(() => call(client, "Subscribe", request, receive))
            // A fault explains a failed call. One that keeps failing leaves records undelivered.
            .catch(() => {});
        }
      },
      async check(client) {
        const values = await readValues(client, name);
        return [...ledger.checkStored(values), ...ledger.checkDelivered(values)];
      },
      remove: (client) => removeAll(client, name),
    };
  },
};

/** Calls a random node, for the length of one visit at most. @throws unless the call ends with OK. */
function call<Response>(
  client: Client,
  method: "Publish" | "Subscribe",
  request: object,
  receive?: (response: Response) => void,
): Promise<void> {
  const { ports, login } = client;
  const { path, requestSerialize, responseDeserialize } = service[method]!;
  const { clock, entropy, hashing = simulatedHashing } = ports;
  // Without TLS, the client listener takes only SCRAM logins.
  const credentials = login && (async () => ({ ...login, mechanism: "SCRAM-SHA-256" as const }));
  const scram = credentials && { clock, entropy, hashing, credentials };
  const network = secureNetwork(ports.network, { clock, tls: undefined, login: scram });
  return visit(client, (_, signal) => {
    const connection = network.connect(client.address("varve"), { messageBytesMax: 4_194_304, isData: true });
    signal.addEventListener("abort", () => void connection.close());
    return new Promise<void>((resolve, reject) => {
      const message = (bytes: Uint8Array) => {
        if (!signal.aborted) receive?.(responseDeserialize(Buffer.from(bytes)) as Response);
      };
      const closed = (end: StreamStatus) =>
        end.status === "OK" ? resolve() : reject(new Error(`${end.status}: ${end.message}`));
      const stream = connection.open(path, { message, room() {}, ended() {}, closed });
      stream.write(requestSerialize(request));
      stream.end();
    });
  });
}
