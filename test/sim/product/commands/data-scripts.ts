// Scripts that manage topics, groups, transactions and copies of topics.

import { allRecords, fillTopic, type Script } from "./script.ts";

const noTopic = /UNKNOWN_TOPIC_OR_PARTITION/;

const topics: Script = async (context) => {
  const { cli, name } = context;
  await fillTopic(context);
  await cli(`topic alter ${name} --set retention.ms=3d`);
  await cli(`topic alter ${name} --partitions 2`);
  await cli(`topic describe ${name}`, { prints: /retention\.ms/ });
  await cli("topic list", { prints: new RegExp(name) });
  await cli(`partition list ${name}`);
  await cli(`partition move ${name} 0 --to 1 --wait`);
  await cli(`partition elect ${name}`);
  await context.insist(`partition verify ${name}`);
  await cli(`consume ${name}`, { prints: allRecords });
  await cli(`topic remove ${name} --yes`);
};

const groups: Script = async (context) => {
  const { cli, name } = context;
  await fillTopic(context);
  await cli(`consume ${name} --group ${name}`, { prints: allRecords });
  await cli(`replay cancel ${name} --to-group ${name}`, { orFails: /is running no repair/, prints: /^$/ });
  await cli(`group seek ${name} --shift -1 --yes`);
  for (const command of ["describe", "lag", "why"]) await cli(`group ${command} ${name}`);
  await cli("group list", { prints: new RegExp(name) });
  const file = await cli(`group export ${name}`);
  await cli(`group import ${name}.imported FILE --yes`, { file });
  await cli(`group seek ${name}.copy --to group:${name}.imported --yes`);
  await cli(`consume ${name} --group ${name}.copy`, { prints: /^three\n$/ });
  await cli(`group rebuild ${name}.copy --dry-run`, { prints: /would be deleted/ });
  await cli(`group remove ${name} --topic ${name} --yes`);
  await cli(`group remove ${name}.imported ${name}.copy --yes`);
  await cli(`topic remove ${name} --yes`);
};

/** A stand-in for a sink is stuck on its first record, until the operator skips that. */
const sinks: Script = async (context) => {
  const { cli, varve, name } = context;
  await fillTopic(context);
  const waits = varve.reportWaits({ kind: "sink", name, topics: [name] });
  try {
    await using consumer = varve.consume(name, { group: name, from: "earliest", positionsIn: "database" });
    await consumer.ready();
    const record = { topic: name, partition: 0, offset: 0 };
    const skip = () => consumer.commit({ ...record, offset: 1 }).then(() => waits.close());
    waits.set("first", { error: new Error("no such column"), ...record, skip });
    await context.insist(`group describe ${name}`, { prints: /offset 0 for .*: no such column/ });
    await cli(`group seek ${name} --to end --dry-run`, { orFails: /rewindSink/, prints: /^$/ });
    await cli(`group skip ${name} --topic ${name} --partition 0 --offset 0`);
  } finally {
    waits.close();
  }
  await cli(`group remove ${name} --yes`);
  await cli(`topic remove ${name} --yes`);
};

const transactions: Script = async (context) => {
  const { cli, varve, name } = context;
  await fillTopic(context);
  let isAborted = false;
  const body: Parameters<typeof varve.transaction>[0] = async (tx) => {
    await tx.send(name, { value: "aborted" });
    await cli("txn list --open", { prints: new RegExp(name) });
    await cli(`txn describe ${name}`);
    await cli(`txn abort ${name} --yes`);
    isAborted = true;
  };
  await varve.transaction(body, { id: name, timeoutMs: 10_000 }).catch((error: unknown) => {
    if (!isAborted) throw error;
  });
  await cli(`consume ${name}`, { prints: allRecords });
  await cli(`topic remove ${name} --yes`);
};

const replays: Script = async (context) => {
  const { cli, name } = context;
  await fillTopic(context);
  const replay = `${name} --to-topic ${name}.copy --state-dir /state`;
  await cli(`replay plan ${replay}`);
  await cli(`replay run ${replay} --yes --quiet`);
  await cli(`replay verify ${replay}`);
  await cli(`replay diff ${name} ${name}.copy`);
  await cli(`consume ${name}.copy`, { prints: allRecords });
  await cli(`topic remove ${name} ${name}.copy --yes`);
};

const backups: Script = async (context) => {
  const { cli, name } = context;
  const store = "s3://simulated";
  await fillTopic(context);
  const { id } = JSON.parse(await cli(`backup create --to ${store} --topics ${name} --format json`));
  await cli(`backup list --from ${store}`, { prints: new RegExp(id) });
  await cli(`backup verify ${id} --from ${store}`);
  await context.insist(`backup restore ${id} --from ${store} --topic ${name} --as ${name}.copy --yes`, {
    orFails: /TOPIC_ALREADY_EXISTS/,
  });
  await cli(`consume ${name}.copy`, { prints: allRecords });
  await cli(`backup remove ${id} --from ${store} --yes`);
  await cli(`topic remove ${name} ${name}.copy --yes`);
};

const archives: Script = async (context) => {
  const { insist, name } = context;
  try {
    await fillTopic(context, " --config remote.storage.enable=true --config segment.ms=1000");
    await insist(`topic restore ${name} --dry-run`, { prints: /^ +0 +0 +3 /m });
    await insist(`topic restore ${name} --as ${name}.copy`, { orFails: /exists, and has no unfinished restore/ });
    await insist(`consume ${name}.copy`, { prints: allRecords });
  } finally {
    // A cluster with tiered topics cannot return.
    for (const topic of [name, `${name}.copy`]) await insist(`topic remove ${topic} --yes`, { orFails: noTopic });
  }
};

const mirrors: Script = async (context) => {
  const { product, insist, name } = context;
  await fillTopic(context);
  const { site: source, superUser } = product;
  const site = await product.addSite();
  const login = superUser ? ` --source-user ${superUser.username} --source-password-file FILE` : "";
  const create = (mirror: string) =>
    insist(`mirror create ${mirror} --from varve://${source.bootstrap.join()} --topics ${name}${login} --yes`, {
      site,
      file: superUser?.password ?? "",
    });
  const isGone = { site, orFails: /there is no mirror/ };
  await create("removed");
  await insist("mirror remove removed --yes", isGone);
  await insist(`topic remove ${name} --yes`, { site, orFails: noTopic });
  await create("promoted");
  await insist("mirror pause promoted", { site });
  await insist("mirror resume promoted", { site });
  await insist("mirror status promoted", { site, prints: new RegExp(name) });
  await insist("mirror promote promoted --yes", isGone);
  await insist(`consume ${name}`, { site, prints: allRecords });
  product.retire(site);
  await insist(`topic remove ${name} --yes`, { orFails: noTopic });
};

export const dataScripts: Readonly<Record<string, Script>> = {
  topics,
  groups,
  sinks,
  transactions,
  replays,
  backups,
  archives,
  mirrors,
};
