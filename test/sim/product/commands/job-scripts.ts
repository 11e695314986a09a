// Scripts that manage queues, single jobs and schedules.

import type { QueueJob } from "@varve/client";
import { queuePolicy, runFor } from "../workloads/resources.ts";
import { fillTopic, type Script } from "./script.ts";

const queues: Script = async (context) => {
  const { product, cli, name } = context;
  await fillTopic(context, " --config retention.ms=1h");
  await cli(`queue create ${name} ${name}`);
  // The topic must keep these jobs past its retention. Each client has a broker of its choice arrange that.
  for (const _ of product.site.bootstrap) {
    const sender = await product.connectAs(product.superUser, product.site);
    await sender.send(name, { value: "delayed" }, { delayMs: 7_200_000 }).finally(() => sender.close());
  }
  await cli(`queue config ${name} --set share.delivery.count.limit=10`);
  await cli(`queue pause ${name}`);
  await cli(`queue resume ${name}`);
  await cli("queue list", { prints: new RegExp(name) });
  await cli(`queue describe ${name}`);
  await cli(`queue peek ${name}`, { prints: /three/ });
  await cli(`queue purge ${name} --yes`);
  await cli(`queue peek ${name}`, { prints: /^(?!.*three)/s });
  await cli(`queue empty ${name} --force --yes`);
  await cli(`consume ${name}`, { prints: /^$/ });
  await cli(`queue remove ${name} --yes`);
  await cli(`topic remove ${name} --yes`);
};

const jobs: Script = async ({ product, cli, varve, name }) => {
  const queue = varve.queue(name, queuePolicy);
  const ids = ["retried", "discarded", "redriven"];
  let rejectedCount = 0;
  const job = async (delivery: QueueJob) => {
    await delivery.reject("a planned failure");
    rejectedCount += 1;
  };
  for (const id of ids) await queue.add("job", id, { id });
  const worker = queue.work({ job }, { onError() {} });
  await runFor(worker, worker, async () => {
    for (let polls = 0; polls < 20 && rejectedCount < ids.length; polls += 1) await product.sleep(250);
    await product.sleep(500);
  });
  await cli(`queue errors ${name}`, { prints: /a planned failure/ });
  await cli(`queue finished ${name}`);
  await cli(`job retry ${name} retried --yes`);
  await cli(`job discard ${name} discarded --yes`);
  await cli(`queue redrive ${name} --yes`);
  await cli(`queue discard ${name} --all --yes`);
  await queue.addFlow({ name: "job", id: "parent", children: [{ name: "job" }] });
  await cli(`job flow ${name} parent`);
  await cli(`job cancel ${name} parent --yes`);
  await cli(`job describe ${name} parent`, { prints: /cancelled/ });
  const stepped = varve.queue(`${name}-steps`, { ...queuePolicy, steps: true });
  await stepped.add("job", null, { id: "waiting" });
  await cli(`job notify ${name}-steps waiting approved true`);
  await cli(`job describe ${name}-steps waiting`, { prints: /approved +event +not taken/ });
  await stepped.delete();
  await cli(`queue prune --prefix ${name} --idle 0s --with-jobs --yes`, { prints: new RegExp(name) });
};

const schedules: Script = async ({ cli, name }) => {
  await cli(`topic create ${name} --partitions 1`);
  await cli("schedule preview --cron @yearly --start 2040-01-01T00:00:00Z");
  await cli(`schedule upsert ${name} --cron @yearly --topic ${name} --value tick`);
  await cli(`schedule pause ${name}`);
  await cli(`schedule resume ${name}`);
  await cli(`schedule run ${name}`);
  await cli("schedule list", { prints: new RegExp(name) });
  await cli(`schedule describe ${name}`);
  await cli(`consume ${name}`, { prints: /^tick\n$/ });
  await cli(`schedule remove ${name} --yes`);
  await cli(`topic remove ${name} --yes`);
};

export const jobScripts: Readonly<Record<string, Script>> = { queues, jobs, schedules };
