// The authorization matrix of the Schemas service. Access by id is tested in test/integration/e2e/schemas.test.ts.

import type { GrpcClient, Rules, Target } from "./rule.ts";

const { signal } = new AbortController();
const schema = { format: "AVRO", text: '"string"', references: [] } as const;
const subjectOf = ({ topic }: Target) => ({ subject: `${topic}-value` });
const set = { compatibility: "BACKWARD" } as const;

export const schemaRules: Rules<GrpcClient> = {
  "Schemas/ListSubjects": { needs: "login", call: ({ schemas }) => schemas.listSubjects({}, signal) },
  "Schemas/ListVersions": {
    needs: ["describe topic"],
    call: ({ schemas }, target) => schemas.listVersions(subjectOf(target), signal),
  },
  "Schemas/GetSchema": { needs: "login", call: ({ schemas }) => schemas.getSchema(1_000, signal) },
  "Schemas/GetVersion": {
    needs: ["describe topic"],
    call: ({ schemas }, target) => schemas.getVersion({ ...subjectOf(target), version: "latest" }, signal),
  },
  "Schemas/GetHighestId": { needs: "login", call: ({ schemas }) => schemas.getHighestId(signal) },
  "Schemas/LookUp": {
    needs: ["describe topic"],
    call: ({ schemas }, target) => schemas.lookUp({ ...subjectOf(target), schema }, signal),
  },
  "Schemas/Register": {
    needs: ["write topic"],
    call: ({ schemas }, target) => schemas.register({ ...subjectOf(target), schema }, signal),
  },
  "Schemas/CheckCompatibility": {
    needs: ["describe topic"],
    call: ({ schemas }, target) => schemas.checkCompatibility({ ...subjectOf(target), schema }, signal),
  },
  "Schemas/Delete": {
    needs: ["delete topic"],
    call: ({ schemas }, target) => schemas.delete(subjectOf(target), signal),
  },
  "Schemas/GetSettings": {
    needs: ["describe topic"],
    call: ({ schemas }, target) => schemas.getSettings(subjectOf(target).subject, signal),
  },
  "Schemas/ChangeSettings": [
    {
      needs: ["alter-configs topic"],
      call: ({ schemas }, target) => schemas.changeSettings({ ...subjectOf(target), set }, signal),
    },
    { needs: ["alter-configs cluster"], call: ({ schemas }) => schemas.changeSettings({ set }, signal) },
  ],
};
