// Registers a new schema in each step, and looks all of them up by their ids.

import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";

const subjectCount = 3;

const schemaOf = (value: string) =>
  JSON.stringify({ type: "record", name: "Row", doc: value, fields: [{ name: "id", type: "int" }] });

export const registry: Workload = {
  name: "registry",
  guarantee: "a registered schema keeps its id, and no id that was ever issued stands for another schema",
  start(context) {
    const { name } = context;
    const ledger = new Ledger(context);
    const ids = new Map<string, number>();
    return {
      setUp: ({ varve }) => varve.admin.schemas.list(),
      write: ({ varve }) =>
        ledger.write(async (value, count) => {
          const { id } = await varve.admin.schemas.register(`${name}.${count % subjectCount}`, {
            text: schemaOf(value),
          });
          ids.set(value, id);
        }),
      async check({ varve }) {
        const lost: string[] = [];
        for (const { value } of ledger.kept) {
          const found = await varve.admin.schemas.get({ id: ids.get(value)! }).catch(() => undefined);
          if (found?.text.includes(`"${value}"`) !== true) lost.push(value);
        }
        // Records with the id of a lost schema may have survived, and would be decoded with the other one.
        const issued = [...ids.values()];
        return [
          ...problem("schemas are lost", lost),
          ...problem(
            "ids were issued twice",
            issued.filter((id, at) => issued.indexOf(id) < at),
          ),
        ];
      },
      async remove({ varve: { admin } }) {
        const own = async (includeDeleted: boolean) =>
          (await admin.schemas.list({ includeDeleted })).filter(({ subject }) => subject.startsWith(`${name}.`));
        for (const { subject } of await own(false)) await admin.schemas.delete(subject);
        for (const { subject } of await own(true)) await admin.schemas.delete(subject, { permanent: true });
      },
    };
  },
};
