// Scripts that manage a cluster's nodes, settings, users, schemas and exchanges.

import type { Login } from "../../security/plan.ts";
import type { Script, ScriptContext } from "./script.ts";

/** With fewer nodes, a node cannot give up its duties. */
const nodesMin = 3;

const settings: Script = async ({ cli }) => {
  await cli("cluster config --set log.retention.ms=30d --yes");
  await cli("cluster config", { prints: /log\.retention\.ms/ });
  await cli("cluster config --unset log.retention.ms --yes");
  await cli("cluster info");
  await cli("cluster nodes");
  await cli("cluster health --wait");
  await cli("connection list");
};

const leaders: Script = async ({ product, insist }) => {
  if (product.site.bootstrap.length < nodesMin) return;
  const partitions = [...product.site.image.topics.values()].flatMap((topic) => [...topic.partitions.values()]);
  const hasSoleReplicas = partitions.some(({ replicas }) => replicas.length === 1);
  await insist("cluster drain 2", hasSoleReplicas ? { orFails: /no other in-sync replica/ } : {});
  await insist("cluster drain 2 --undo");
  await insist("partition elect");
  await insist("cluster demote 3");
  await insist("cluster readmit 3");
};

const nodes: Script = async ({ product, insist }) => {
  const { site } = product;
  if (site.bootstrap.length < nodesMin) return;
  const added = site.addNode();
  const id = added.nodeId;
  await insist(`controller add ${id}@${added.name}:7071`);
  await product.awaitHealthy(site);
  await insist("cluster balance --yes --detach");
  await insist("cluster balance --set-throttle 50MB", { orFails: /NO_REASSIGNMENT_IN_PROGRESS/ });
  await insist("cluster balance --status --wait");
  await insist(`cluster decommission ${id} --yes`);
  site.dropNode(added);
  await insist(`cluster remove ${id}`, { orFails: /BROKER_ID_NOT_REGISTERED/ });
};

/** A second process starts with a node's id, by mistake. */
const twins: Script = async ({ product, insist }) => {
  const { site } = product;
  if (site.bootstrap.length < nodesMin) return;
  // If the node were down, the second process would rightly take its place.
  const resumeFaults = product.suspendFaults();
  await product.awaitHealthy(site);
  const error = await site.startTwin(site.servers[1]!);
  if (!error.includes("is already running"))
    product.report(`a second process with a node's id has exited with: ${error}`);
  resumeFaults();
  await insist("cluster nodes");
};

/** A user who may write to a topic prefix has the schedule names with that prefix, and no name of another user's prefix. */
async function claimReservedName({ product, cli, name }: ScriptContext, login: Login): Promise<void> {
  const upsert = (schedule: string) => `schedule upsert ${schedule} --cron @yearly --topic ${name} --value tick`;
  await cli(`topic create ${name} --partitions 1`);
  await cli(`acl allow other write --topic-prefix other-${name}`);
  await cli(upsert(name), { login });
  const taken = await cli(upsert(`other-${name}`), { login, orFails: /AUTHORIZATION_FAILED/ });
  if (taken !== "") product.report(`user ${name} has taken a schedule name that is reserved for another: ${taken}`);
  await cli(`schedule remove ${name} --yes`, { login });
  await cli("acl remove other --yes");
  await cli(`topic remove ${name} --yes`);
}

const access: Script = async (context) => {
  const { product, cli, name } = context;
  if (product.superUser === undefined) return;
  await cli(`user add ${name} --new-password-file FILE`, { file: "the first password" });
  await cli(`user passwd ${name} --new-password-file FILE`, { file: "the second password" });
  await cli("user list", { prints: new RegExp(name) });
  await cli("user whoami");
  const { id } = JSON.parse(await cli(`user key create ${name} --format json`));
  await cli(`user key list ${name}`, { prints: new RegExp(id) });
  await cli(`user key remove ${id} --yes`);
  await cli(`acl allow ${name} read,write --topic-prefix ${name}`);
  await cli(`acl deny ${name} write --topic ${name}.audit`);
  await cli(`acl list ${name}`, { prints: /deny/i });
  await cli(`acl test ${name} read --topic ${name}.audit`);
  await claimReservedName(context, { username: name, password: "the second password" });
  await cli(`acl remove ${name} --yes`);
  await cli(`quota set ${name} --produce-rate 10MB --connections 100`);
  await cli("quota list", { prints: new RegExp(name) });
  await cli(`quota remove ${name}`);
  await cli(`user remove ${name} --yes`);
};

const schemas: Script = async ({ product, cli, varve, name }) => {
  const file = JSON.stringify({ type: "record", name: "Row", doc: name, fields: [{ name: "id", type: "int" }] });
  await cli(`schema add ${name} FILE --type avro`, { file });
  await cli(`schema check ${name} FILE --type avro`, { file });
  await cli(`schema level ${name} --set FULL`);
  await cli(`schema indexes ${name}`);
  await cli(`schema list ${name}`);
  await cli("schema list", { prints: new RegExp(name) });
  await cli(`schema get ${name}@1`, { prints: /Row/ });
  const { id } = await varve.admin.schemas.find(name, { text: file });
  await cli(`schema get id:${id}`, { prints: /Row/ });
  if ((await varve.admin.schemas.highestId()) < id) product.report(`schema ${id} is above the highest id`);
  await cli(`schema remove ${name} --yes`);
};

const exchanges: Script = async ({ cli, name }) => {
  const common = { vhost: "/", durable: true, auto_delete: false, arguments: {} };
  const file = JSON.stringify({ exchanges: [{ ...common, name, type: "fanout" }] });
  await cli("amqp import FILE --yes", { file });
  await cli("amqp list --kind exchange", { prints: new RegExp(name) });
};

export const clusterScripts: Readonly<Record<string, Script>> = {
  settings,
  leaders,
  nodes,
  twins,
  access,
  schemas,
  exchanges,
};
