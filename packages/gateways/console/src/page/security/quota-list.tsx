// Lists, sets and deletes the quotas of users and client ids.

import type { QuotaRow } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { withQuery } from "../api/url.ts";
import { currentSession } from "../shell/permissions.ts";
import { byteRateText, parseByteRate } from "../text/byte-rate.ts";
import type { Command } from "../text/cli.ts";
import { bytes, count } from "../text/format.ts";
import { optionalNumber, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Notice } from "../ui/states.tsx";
import { column, numberColumn } from "../ui/table.tsx";
import { showToast } from "../ui/toast.tsx";
import { EditableList } from "./editable-list.tsx";
import { strictly } from "./own-access.ts";

type Owner = Pick<QuotaRow, "user" | "clientId">;

const rate = (value: number | null | undefined) => (value == null ? "–" : `${bytes(value)}/s`);

const columns = [
  column<QuotaRow>("User", ({ user }) => {
    if (user === "") return <em>All users together</em>;
    return user === "*" ? <em>Each user, by default</em> : <strong>{user}</strong>;
  }),
  column<QuotaRow>("Client id", ({ clientId }) => {
    if (clientId === null) return <span class="muted">all together</span>;
    return clientId === "*" ? <em>each, by default</em> : <code class="name">{clientId}</code>;
  }),
  numberColumn<QuotaRow>("Produce", (quota) => quota.produceBytesPerSecond, rate),
  numberColumn<QuotaRow>("Consume", (quota) => quota.consumeBytesPerSecond, rate),
  numberColumn<QuotaRow>("Connections", (quota) => quota.connections, count),
];

export function QuotaList() {
  return (
    <EditableList
      kind="quota"
      columns={columns}
      emptyHint="A quota limits the bytes per second, or the connections, of a user or a Kafka client id."
      need={strictly("alter-configs")}
      create={{ label: "Set quota", dialog: <QuotaDialog /> }}
      actions={(quota) => [
        { label: "Change", subject: nameOf(quota), dialog: <QuotaDialog quota={quota} /> },
        { label: "Delete", subject: nameOf(quota), dialog: <DeleteQuota quota={quota} /> },
      ]}
    />
  );
}

function nameOf({ user, clientId }: Owner): string {
  const owners = [
    user !== "" && (user === "*" ? "each user" : `user ${user}`),
    clientId !== null && (clientId === "*" ? "each client id" : `client id ${clientId}`),
  ];
  return `the quota of ${owners.filter(Boolean).join(" with ")}`;
}

function commandFor(path: string, { user, clientId }: Owner, flags: Command["flags"]): Command {
  const args = user === "" || user === "*" ? [] : [user];
  return { path, args, flags: { default: user === "*", "client-id": clientId ?? undefined, ...flags } };
}

/**
 * The dialog that edits `quota`, where an emptied field removes a limit. Without `quota`, it sets only the limits
 * that are filled in.
 */
function QuotaDialog({ quota }: { quota?: QuotaRow }) {
  const { user: ownUser, isSuperUser, accessControl } = currentSession.value!;
  const [fields, bind] = useFields({
    user: "",
    clientId: "",
    produce: byteRateText(quota?.produceBytesPerSecond ?? null),
    consume: byteRateText(quota?.consumeBytesPerSecond ?? null),
    connections: `${quota?.connections ?? ""}`,
  });
  const owner: Owner = quota ?? { user: fields.user.trim(), clientId: fields.clientId.trim() || null };
  const hasConnections = owner.clientId === null && (accessControl !== "off" || quota !== undefined);
  const changes = () => {
    if (owner.user === "" && owner.clientId === null) throw new Error("give a user, a client id or both");
    const change = (value: number | null, old: number | null = null) => (value === old ? undefined : value);
    const limits = {
      produceBytesPerSecond: change(parseByteRate("the produce rate", fields.produce), quota?.produceBytesPerSecond),
      consumeBytesPerSecond: change(parseByteRate("the consume rate", fields.consume), quota?.consumeBytesPerSecond),
      connections: hasConnections ? change(optionalNumber(fields.connections) ?? null, quota?.connections) : undefined,
    };
    if (Object.values(limits).some((value) => value !== undefined)) return limits;
    throw new Error(quota ? "no limit has changed" : "give at least one limit");
  };
  const save = async () => {
    await request("PATCH", "/quotas", { user: owner.user, clientId: owner.clientId ?? undefined, ...changes() });
    showToast(`Set ${nameOf(owner)}`);
  };
  const command = () => {
    const { produceBytesPerSecond: produce, consumeBytesPerSecond: consume, connections } = changes();
    const values = Object.entries({
      "produce-rate": produce && byteRateText(produce),
      "consume-rate": consume && byteRateText(consume),
      connections,
    });
    const set = values.flatMap(([flag, value]) => (value == null ? [] : [[flag, value] as const]));
    const removed = values.flatMap(([flag, value]) => (value === null ? [[flag, true] as const] : []));
    return [
      ...(set.length > 0 ? [commandFor("quota set", owner, Object.fromEntries(set))] : []),
      ...(removed.length > 0 ? [commandFor("quota remove", owner, Object.fromEntries(removed))] : []),
    ];
  };
  const limitsSelf = hasConnections && fields.connections !== "" && !isSuperUser && [ownUser, "*"].includes(owner.user);
  return (
    <FormDialog
      title={quota ? `Change ${nameOf(quota)}` : "Set quota"}
      submitLabel="Save"
      command={command}
      onSubmit={save}
    >
      {quota === undefined && (
        <div class="fields">
          {accessControl !== "off" && (
            <TextField label="User" hint="* is the default for each user." {...bind("user")} />
          )}
          <TextField label="Client id" hint="Of Kafka clients. * is the default for each id." {...bind("clientId")} />
        </div>
      )}
      <div class="fields">
        <TextField label="Produce rate" placeholder="No limit" hint="Per second, such as 10MB." {...bind("produce")} />
        <TextField label="Consume rate" placeholder="No limit" hint="Per second, such as 10MB." {...bind("consume")} />
      </div>
      {hasConnections && (
        <TextField
          label="Connections"
          type="number"
          placeholder="No limit"
          hint="An SDK client uses up to five."
          {...bind("connections")}
        />
      )}
      <p class="muted">Each broker enforces the limits on its own.</p>
      {limitsSelf && (
        <Notice tone="warn">
          <strong>This can lock you out.</strong> The limit also counts your own connections, including this console's.
        </Notice>
      )}
    </FormDialog>
  );
}

function DeleteQuota({ quota }: { quota: QuotaRow }) {
  const remove = async () => {
    await request("DELETE", withQuery("/quotas", { user: quota.user, clientId: quota.clientId ?? undefined }));
    showToast(`Deleted ${nameOf(quota)}`);
  };
  return (
    <FormDialog
      title={`Delete ${nameOf(quota)}?`}
      submitLabel="Delete quota"
      isDestructive
      command={() => commandFor("quota remove", quota, {})}
      onSubmit={remove}
    >
      <p>Its limits end at once. A default quota applies instead, if there is one.</p>
    </FormDialog>
  );
}
