// The dialogs that create, change and delete ACLs.

import type { AclRow } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { withQuery } from "../api/url.ts";
import { currentSession } from "../shell/permissions.ts";
import { plural, sentence } from "../text/format.ts";
import { ChoiceField, Labelled, Segmented, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Notice } from "../ui/states.tsx";
import { showToast } from "../ui/toast.tsx";
import { aclText, createCommand, deleteCommand, typeNames, userOf } from "./acl-text.ts";
import { mayLockOut } from "./own-access.ts";

type Type = AclRow["resourceType"];
type Operation = AclRow["operation"];

/** The ACL operations to offer for each resource type: only those that some request checks. */
const operationsByType: Readonly<Record<Type, readonly Operation[]>> = {
  topic: ["read", "write", "create", "delete", "alter", "describe", "describe-configs", "alter-configs", "all"],
  group: ["read", "delete", "describe", "describe-configs", "alter-configs", "all"],
  "transactional-id": ["write", "describe", "all"],
  cluster: [
    "create",
    "alter",
    "describe",
    "describe-configs",
    "alter-configs",
    "idempotent-write",
    "cluster-action",
    "all",
  ],
};
const hints: Readonly<Record<Type, string>> = {
  topic: "A producer needs write. A consumer or worker needs read, also on its group.",
  group: "A consumer or worker needs read, also on its topics.",
  "transactional-id": "A transactional producer needs write, also on its topics.",
  cluster: "With alter, a user can grant itself everything else.",
};
const keyOperations: readonly Operation[] = ["read", "write"];
const keyPrefixHint = `For the gateways' clients, as in devices/\${user}/. A deny also blocks clients of the whole topic.`;
const types = Object.entries(typeNames) as [Type, string][];
const matches = ["Name", "Prefix", "All"] as const;

/**
 * The dialog that creates ACLs. With `replaced`, it creates the new ACLs first and then deletes that one, so that
 * access has no gap.
 */
export function AclDialog({ replaced }: { replaced?: AclRow }) {
  const isNamed = replaced !== undefined && replaced.resourceType !== "cluster" && replaced.resourceName !== "*";
  const initial = {
    user: replaced ? userOf(replaced) : "",
    name: isNamed ? replaced.resourceName : "",
    host: replaced && replaced.host !== "*" ? replaced.host : "",
    keyPrefix: replaced?.keyPrefix ?? "",
  };
  const [fields, bind] = useFields(initial);
  // Trimming a stored name would move its ACL to another user or resource.
  const trimmed = (key: "user" | "name") => (fields[key] === initial[key] ? fields[key] : fields[key].trim());
  const { host, keyPrefix } = fields;
  const [isDeny, setDeny] = useState(replaced?.permission === "deny");
  const [type, setType] = useState(replaced?.resourceType ?? "topic");
  const [match, setMatch] = useState<(typeof matches)[number]>(
    replaced?.patternType === "prefixed" ? "Prefix" : replaced?.resourceName === "*" ? "All" : "Name",
  );
  const [checked, setChecked] = useState<readonly Operation[]>(replaced ? [replaced.operation] : []);
  const isNarrowed = type === "topic" && keyPrefix !== "";
  const operations = isNarrowed ? keyOperations : operationsByType[type];
  const acls = operations
    .filter((operation) => checked.includes(operation))
    .map(
      (operation): AclRow => ({
        principal: `User:${trimmed("user").replace(/^User:/, "")}`,
        permission: isDeny ? "deny" : "allow",
        operation,
        resourceType: type,
        resourceName: type === "cluster" ? "kafka-cluster" : match === "All" ? "*" : trimmed("name"),
        patternType: type !== "cluster" && match === "Prefix" ? "prefixed" : "literal",
        host: host.trim() || "*",
        keyPrefix: isNarrowed ? keyPrefix : undefined,
      }),
    );
  const isKept = (old: AclRow) =>
    acls.some((acl) => Object.entries(acl).every(([field, value]) => old[field as keyof AclRow] === value));
  const deleted = replaced === undefined || isKept(replaced) ? [] : [replaced];
  const isRisky = acls.length > 0 && mayLockOut(currentSession.value!, acls, deleted);
  const save = async () => {
    await request("POST", "/acls", { acls });
    for (const acl of deleted) await deleteAcl(acl);
    showToast(replaced ? "Changed the ACL" : `Created ${plural(acls.length, "ACL")}`);
  };
  const command = () => {
    if (acls.length === 0) throw new Error("choose an operation first");
    return [createCommand(acls), ...deleted.map(deleteCommand)];
  };
  const toggle = (operation: Operation) =>
    setChecked(checked.includes(operation) ? checked.filter((one) => one !== operation) : [...checked, operation]);
  return (
    <FormDialog
      title={replaced ? "Change ACL" : "Create ACL"}
      submitLabel={`${replaced ? "Save" : "Create"}${isRisky ? " anyway" : ""}`}
      isDestructive={isRisky}
      isDisabled={acls.length === 0}
      command={command}
      onSubmit={save}
    >
      {replaced?.problem && <Notice tone="warn">{sentence(replaced.problem)}</Notice>}
      <div class="fields">
        <TextField label="User" required hint="* is every user who has logged in." {...bind("user")} />
        <Labelled label="Permission">
          <Segmented
            label="Permission"
            options={["Allow", "Deny"]}
            value={isDeny ? "Deny" : "Allow"}
            onChange={(choice) => setDeny(choice === "Deny")}
          />
          <small>A deny wins over every allow.</small>
        </Labelled>
      </div>
      <div class="fields">
        <ChoiceField label="Resource" choices={types} value={type} onChange={setType} />
        {type !== "cluster" && (
          <Labelled label="Match">
            <Segmented label="Match" options={matches} value={match} onChange={setMatch} />
          </Labelled>
        )}
      </div>
      {type !== "cluster" && match !== "All" && <TextField label={match} required {...bind("name")} />}
      {type === "topic" && (
        <TextField label="Key prefix" placeholder="The whole topic" hint={keyPrefixHint} {...bind("keyPrefix")} />
      )}
      <Labelled label="Operations">
        <fieldset class="checks" aria-label="Operations">
          {operations.map((operation) => (
            <label key={operation} class="check">
              <input type="checkbox" checked={checked.includes(operation)} onChange={() => toggle(operation)} />
              {operation}
            </label>
          ))}
        </fieldset>
        <small>{hints[type]}</small>
      </Labelled>
      <TextField label="From IP address" placeholder="Anywhere" {...bind("host")} />
      {isRisky && <LockOutWarning />}
    </FormDialog>
  );
}

export function DeleteAcl({ acl }: { acl: AclRow }) {
  const isRisky = mayLockOut(currentSession.value!, [], [acl]);
  return (
    <FormDialog
      title="Delete this ACL?"
      submitLabel={isRisky ? "Delete anyway" : "Delete ACL"}
      isDestructive
      command={() => deleteCommand(acl)}
      onSubmit={() => deleteAcl(acl).then(() => showToast("Deleted the ACL"))}
    >
      <code class="command">{aclText(acl)}</code>
      <p>The change applies at once, also to clients that are connected.</p>
      {isRisky && <LockOutWarning />}
    </FormDialog>
  );
}

function deleteAcl(acl: AclRow): Promise<void> {
  return request("DELETE", withQuery("/acls", { ...acl, problem: undefined }));
}

function LockOutWarning() {
  return (
    <Notice tone="warn">
      <strong>This can lock you out.</strong> It affects your own permission to manage users and ACLs, which only
      another administrator can give back.
    </Notice>
  );
}
