// A NestJS microservice and its client, which prints what it saw as JSON. Arguments: the URLs of two nodes.

import "reflect-metadata";
import { Controller, Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { ClientProxyFactory, EventPattern, MessagePattern, RpcException, Transport } from "@nestjs/microservices";
import { firstValueFrom } from "rxjs";

const event = Promise.withResolvers();

class MathController {
  sum(numbers) {
    return numbers.reduce((total, number) => total + number, 0);
  }

  fail() {
    throw new RpcException("no such order");
  }

  placed(order) {
    event.resolve(order);
  }
}

class MathModule {}

// Node has no decorator syntax.
const decorators = { sum: MessagePattern("sum"), fail: MessagePattern("fail"), placed: EventPattern("placed") };
for (const [name, decorate] of Object.entries(decorators))
  decorate(MathController.prototype, name, Object.getOwnPropertyDescriptor(MathController.prototype, name));
Controller()(MathController);
Module({ controllers: [MathController] })(MathModule);

const optionsOf = (url) => ({ transport: Transport.RMQ, options: { urls: [url], queue: "nest" } });
const service = await NestFactory.createMicroservice(MathModule, { ...optionsOf(process.argv[2]), logger: false });
await service.listen();
const client = ClientProxyFactory.create(optionsOf(process.argv[3]));
const sums = await Promise.all([1, 2, 3].map((number) => firstValueFrom(client.send("sum", [number, 10]))));
const failure = await firstValueFrom(client.send("fail", {})).catch((error) => error.message);
client.emit("placed", { id: 7 });
console.log(JSON.stringify({ sums, failure, event: await event.promise }));
await client.close();
await service.close();
