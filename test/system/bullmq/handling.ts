// The rows of "In a handler".

import { DelayedError, UnrecoverableError } from "bullmq";
import { type Row, until } from "./sides.ts";

export const handling: Record<string, Row> = {
  "A switch on `job.name`": {
    outcome: ["mail 1", "sms 2"],
    async bullmq({ queue, work, ran, after }) {
      work((job) => ran.push(`${job.name} ${job.data}`));
      await queue.addBulk([
        { name: "mail", data: 1 },
        { name: "sms", data: 2 },
      ]);
      return after(2);
    },
    async varve({ queue, work, ran, after }) {
      work({ mail: (job) => ran.push(`mail ${job.data}`), sms: (job) => ran.push(`sms ${job.data}`) });
      await queue.addBulk([
        { name: "mail", data: 1 },
        { name: "sms", data: 2 },
      ]);
      return after(2);
    },
  },
  "`UnrecoverableError`": {
    outcome: [1],
    async bullmq({ queue, work, note, ran, events }) {
      work((job) => note(job) ?? Promise.reject(new UnrecoverableError("no")));
      return (await queue.add("job", 1, { attempts: 5 })).waitUntilFinished(events).catch(() => ran);
    },
    async varve({ queue, work, note, ran }) {
      work({ job: (job) => note(job) ?? job.reject(new Error("no")) });
      return (await queue.add("job", 1, { retry: { attempts: 5 } })).result().catch(() => ran);
    },
  },
  "`moveToDelayed` with `DelayedError`": {
    outcome: 9,
    async bullmq({ queue, work, ran, events }) {
      work(async (job, token) => {
        if (ran.push(job.data) > 8) return ran.length;
        await job.moveToDelayed(Date.now() + 10, token);
        throw new DelayedError();
      });
      return (await queue.add("job", 1, { attempts: 1 })).waitUntilFinished(events);
    },
    async varve({ queue, work, ran }) {
      work({ job: (job) => (ran.push(job.data) > 8 ? ran.length : job.postpone({ delayMs: 10 })) });
      return (await queue.add("job", 1, { retry: { attempts: 1 } })).result();
    },
  },
  "A custom backoff": {
    outcome: [2, true],
    async bullmq({ queue, work, ran, events }) {
      work(() => ran.push(Date.now()) && Promise.reject(new Error("no")), { settings: { backoffStrategy: () => 300 } });
      const job = await queue.add("job", 1, { attempts: 2, backoff: { type: "custom" } });
      return job.waitUntilFinished(events).catch(() => [ran.length, ran[1] >= ran[0] + 290]);
    },
    async varve({ queue, work, ran, nowMs }) {
      work({ job: (job) => ran.push(nowMs()) && job.release({ delayMs: 300 }) });
      const job = await queue.add("job", 1, { retry: { attempts: 2, backoffMs: 1 } });
      return job.result().catch(() => [ran.length, ran[1] >= ran[0] + 290]);
    },
  },
  "`updateProgress`, `log`": {
    outcome: [true],
    async bullmq({ queue, work, gate, events }) {
      work((job) => Promise.all([job.log("halfway"), job.updateProgress(50), gate.opened]));
      const job = await queue.add("job", 1);
      await until(async () => (await queue.getJob(job.id!))!.progress === 50);
      await Promise.all([job.waitUntilFinished(events), gate.open()]);
      return (await queue.getJobLogs(job.id!)).logs.map((line) => line.endsWith("halfway"));
    },
    async varve({ queue, work, gate }) {
      work({ job: (job) => Promise.all([job.log("halfway"), job.progress(50), gate.opened]) });
      const job = await queue.add("job", 1);
      await until(async () => (await job.status()).progress === 50);
      await Promise.all([job.result(), gate.open()]);
      return (await job.status()).log?.map((line) => line.endsWith("halfway"));
    },
  },
};
