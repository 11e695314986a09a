// An application whose only worker fails for good, with a listener that swallows unhandled rejections, as Sentry's
// does. Arguments: the cluster's address, and "testing" to run in Nest's testing module, or "serving" for an
// HTTP server that never finishes closing. It prints what happens.

import { Inject, Module } from "@nestjs/common";
import { HttpAdapterHost, NestFactory } from "@nestjs/core";
import { Test } from "@nestjs/testing";
import { OnRecord, VarveHealth, VarveModule } from "@varve/nestjs";

const [bootstrap, mode] = process.argv.slice(2);

class Billing {
  readonly health: VarveHealth;
  constructor(health: VarveHealth) {
    this.health = health;
  }
  bill(): void {
    throw new Error("no such customer");
  }
  async onApplicationShutdown(): Promise<void> {
    const { status, message } = (await this.health.check("varve")).varve;
    console.log(`closed while ${status}: ${message}`);
  }
}
OnRecord("orders", { group: `billing.${mode}`, from: "earliest" })(Billing.prototype, "bill", {});
Inject(VarveHealth)(Billing, undefined, 0);

const metadata = { imports: [VarveModule.forRoot({ bootstrap: bootstrap! })], providers: [Billing] };
const rejected = new Promise<Error>((resolve) => process.on("unhandledRejection", resolve));
// Like a server's socket, this would keep the process alive.
const alive = setInterval(() => {}, 1_000);

if (mode === "testing") {
  const app = await (await Test.createTestingModule(metadata).compile()).init();
  console.log(`unhandled ${(await rejected).name}`);
  await app.close();
  clearInterval(alive);
} else {
  class AppModule {}
  Module(metadata)(AppModule);
  const app = await NestFactory.createApplicationContext(AppModule, { logger: false });
  const httpAdapter = { beforeClose: () => console.log("draining"), close: () => new Promise(() => {}) };
  if (mode === "serving") Object.assign(app.get(HttpAdapterHost), { httpAdapter });
}
