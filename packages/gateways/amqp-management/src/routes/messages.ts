// Publishes and gets messages, as an AMQP client of the caller would.

import type { Delivery, HostSession, Message } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import type { Call, Routes } from "../call.ts";
import { bytesPerGetMax, messagesPerGetMax } from "../limits.ts";
import { messageJson, messageOfJson } from "../message-json.ts";
import { defaultExchangeName } from "./exchanges.ts";

/**
 * Maps the `ackmode` of a get request to an ack type. A requeue is not counted as a delivery, so that looking at a
 * message cannot use up its delivery limit.
 */
const ackTypeOfMode = new Map<string, Parameters<Delivery["settle"]>[0]>([
  ["ack_requeue_true", "return"],
  ["reject_requeue_true", "return"],
  ["ack_requeue_false", "accept"],
  ["reject_requeue_false", "reject"],
]);

export const messageRoutes: Routes = {
  "POST /exchanges/*/*/publish": ({ management, body }: Call, virtualHost: string, name: string) =>
    management.inHost(virtualHost, async (session) => ({
      routed: await publish(session, messageOfJson(name === defaultExchangeName ? "" : name, body)),
    })),
  "POST /queues/*/*/get": (call: Call, virtualHost: string, name: string) =>
    call.management.inHost(virtualHost, (session) => getMessages(call, session, name)),
};

/**
 * Publishes a message, and resolves once it is stored.
 * @returns whether it was routed to a queue.
 */
export function publish(session: HostSession, message: Message): Promise<boolean> {
  return new Promise((resolve, reject) =>
    session
      .sender()
      .publish(message, (result) => (typeof result === "string" ? resolve(result === "stored") : reject(result))),
  );
}

async function getMessages({ body, signal }: Call, session: HostSession, queue: string): Promise<object[]> {
  // `rabbitmqadmin` also sends the last two, which it applies itself.
  body.only("count", "ackmode", "encoding", "truncate", "queue", "payload_file");
  const ackType = ackTypeOfMode.get(body.required("ackmode"));
  if (ackType === undefined) throw new RestError(400, `ackmode must be one of ${[...ackTypeOfMode.keys()].join(", ")}`);
  const encoding = body.text("encoding") ?? "auto";
  if (encoding !== "auto" && encoding !== "base64") throw new RestError(400, "encoding must be auto or base64");
  const [count = 1, truncate] = [body.count("count", messagesPerGetMax), body.count("truncate")];
  const deliveries: Delivery[] = [];
  const messages: object[] = [];
  try {
    for (let bytes = 0; messages.length < count && bytes < bytesPerGetMax && !signal.aborted;) {
      const found = await session.get(queue);
      if (found === undefined) break;
      const { message, delivery, left } = found;
      deliveries.push(delivery);
      const json = messageJson(message, encoding, truncate);
      bytes += JSON.stringify(json).length;
      messages.push({ ...json, redelivered: delivery.isRedelivered, message_count: left });
    }
    signal.throwIfAborted();
  } catch (error) {
    for (const delivery of deliveries) delivery.settle("return");
    throw error;
  }
  for (const delivery of deliveries) delivery.settle(ackType);
  return messages;
}
