// A channel's methods of the classes `exchange` and `queue`.

import type { BindingSpec, QueueCounts } from "@varve/gateway-exchanges";
import type { ConnectionContext } from "./context.ts";
import { AmqpError } from "./errors.ts";
import { replyQueueName } from "./mapping.ts";
import type { Fields, Method, MethodName } from "./methods.ts";

export type Declaration = Method<
  `exchange.${"declare" | "delete" | "bind" | "unbind"}` | `queue.${"declare" | "delete" | "bind" | "unbind" | "purge"}`
>;

export class Declarations {
  readonly #context: ConnectionContext;
  readonly #channel: number;
  #lastQueue: string | undefined;

  constructor(context: ConnectionContext, channel: number) {
    this.#context = context;
    this.#channel = channel;
  }

  /** Resolves the queue name in a command. An empty name means the queue that the channel declared last. */
  queueNamed(name: string): string {
    const queue = name || this.#lastQueue;
    if (queue === undefined) throw new AmqpError("NOT_FOUND", "no previously declared queue");
    return queue;
  }

  async run(method: Declaration): Promise<void> {
    const { host, output } = this.#context;
    const reply = <Name extends MethodName>(name: Name, fields: Fields<Name>) => {
      if (!("noWait" in method && method.noWait)) output.method(this.#channel, name, fields);
    };
    switch (method.name) {
      case "exchange.declare":
        if (method.passive) await host.checkExchange(method.exchange);
        else
          await host.declareExchange({
            name: method.exchange,
            type: method.type,
            isDurable: method.durable,
            isAutoDelete: method.autoDelete,
            isInternal: method.internal,
            arguments: method.arguments,
          });
        return reply("exchange.declare-ok", {});
      case "exchange.delete":
        await host.deleteExchange(method.exchange, { ifUnused: method.ifUnused });
        return reply("exchange.delete-ok", {});
      case "exchange.bind":
        await host.bind(exchangeBinding(method));
        return reply("exchange.bind-ok", {});
      case "exchange.unbind":
        await host.unbind(exchangeBinding(method));
        return reply("exchange.unbind-ok", {});
      case "queue.declare": {
        const { name, messages, consumers } = await this.#declareQueue(method);
        this.#lastQueue = name;
        return reply("queue.declare-ok", { queue: name, messages, consumers });
      }
      case "queue.delete": {
        const { queue, ifUnused, ifEmpty } = method;
        const messages = await host.deleteQueue(this.queueNamed(queue), { ifUnused, ifEmpty });
        return reply("queue.delete-ok", { messages });
      }
      case "queue.purge":
        return reply("queue.purge-ok", { messages: await host.purgeQueue(this.queueNamed(method.queue)) });
      case "queue.bind":
        await host.bind(this.#queueBinding(method));
        return reply("queue.bind-ok", {});
      case "queue.unbind":
        await host.unbind(this.#queueBinding(method));
        return reply("queue.unbind-ok", {});
    }
  }

  #declareQueue(method: Fields<"queue.declare">): QueueCounts | Promise<QueueCounts> {
    const { host } = this.#context;
    const { queue: name } = method;
    // Clients probe for direct reply-to with this, and servers for a caller that is still there.
    if (name === replyQueueName) return { name, messages: 0, consumers: 1 };
    if (method.passive || name.startsWith(`${replyQueueName}.`)) return host.checkQueue(this.queueNamed(name));
    return host.declareQueue({
      name,
      isDurable: method.durable,
      isExclusive: method.exclusive,
      isAutoDelete: method.autoDelete,
      arguments: method.arguments,
    });
  }

  #queueBinding(method: Fields<"queue.unbind">): BindingSpec {
    const destination = this.queueNamed(method.queue);
    const routingKey = method.queue === "" && method.routingKey === "" ? destination : method.routingKey;
    return { source: method.exchange, destination, destinationKind: "queue", routingKey, arguments: method.arguments };
  }
}

function exchangeBinding(method: Fields<"exchange.bind">): BindingSpec {
  const { source, destination, routingKey } = method;
  return { source, destination, destinationKind: "exchange", routingKey, arguments: method.arguments };
}
